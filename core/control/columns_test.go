package control

import (
	"testing"

	"hb/core/items"
	"hb/core/wire"
)

func TestASpecMustFitTheColumnsOfItsLines(t *testing.T) {
	columns, err := items.NewColumns(",", []string{"a", "b"})
	if err != nil {
		t.Fatal(err)
	}
	lines := &items.List{}
	lines.Add(items.Item{N: 1, Line: []byte("x,y"), Columns: columns})
	lines.Add(items.Item{N: 2, Line: []byte("x"), Columns: columns})
	s := server{backend: &listing{had: lines}}
	for _, c := range []struct{ separator, word, want string }{
		{",", "{a}", ""},
		{",", "{b}", "line 2 has 1 column, so it lacks {b}"},
		{";", "{a}", "the task and its lines have different columns"},
	} {
		spec := &wire.Spec{
			Argv: []string{"echo", c.word}, Items: &wire.Blob{Id: make([]byte, 32)},
			Columns: &wire.Columns{Separator: c.separator, Names: columns.Names()},
		}
		got := ""
		if fault := s.checkColumns(t.Context(), spec); fault != nil {
			got = fault.Message
		}
		if got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.word, c.separator, got, c.want)
		}
	}
}

func TestTheNamesOfColumnsAreHiddenWithTheLines(t *testing.T) {
	spec := &wire.Spec{Items: &wire.Blob{Id: make([]byte, 32)}, Columns: &wire.Columns{Separator: ",", Names: []string{"a"}}}
	Caller{}.hide(spec)
	if len(spec.Columns.Names) > 0 {
		t.Errorf("another user sees the names %q, want none", spec.Columns.Names)
	}
}

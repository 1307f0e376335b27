package taskfiles

import (
	"testing"

	"hb/core"
	"hb/core/items"
	"hb/core/wire"
)

func TestNoCommandStartsWithAColumnUnfilled(t *testing.T) {
	columns, err := items.NewColumns(",", nil)
	if err != nil {
		t.Fatal(err)
	}
	spec := &wire.Spec{Name: "defined", Args: []string{"{2}"}, Items: &wire.Blob{}, Columns: &wire.Columns{Separator: ","}}
	for _, c := range []struct {
		item items.Item
		want string // "" for an error
	}{
		{items.Item{N: 1, Line: []byte("a,b"), Columns: columns}, "b"},
		{items.Item{N: 1, Line: []byte("a"), Columns: columns}, ""},
		{items.Item{N: 1, Line: []byte("a,b")}, ""},
	} {
		m := New(Options{})
		m.lines.assigned.Store(core.Fence(5), c.item)
		got, err := m.FillLine(5, spec)
		if (err != nil) != (c.want == "") || err == nil && got.Args[0] != c.want {
			t.Errorf("%+v: got %q and %v, want %q", c.item, got.GetArgs(), err, c.want)
		}
	}
}

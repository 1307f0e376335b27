package handover

import "testing"

func TestAPlanNamesFilesByTheColumnsOfItsLine(t *testing.T) {
	p := &plan{Paths: []string{"{size}/{1}.out"}, Element: 1, Line: []byte("a,16"), Separator: ",", Names: []string{"name", "size"}}
	if got, want := newPackList(p).targets, "16/a.out"; len(got) != 1 || got[0].Path != want {
		t.Errorf("got the targets %+v, want %s", got, want)
	}
}

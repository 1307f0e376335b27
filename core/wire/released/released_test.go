package released

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestTheListNamesEachFrozenRelease(t *testing.T) {
	var listed []string
	for _, r := range All(t) {
		listed = append(listed, filepath.Join(r.Dir, "schema"))
	}
	slices.Sort(listed)
	frozen, err := filepath.Glob(filepath.Join(Last(t).Dir, "..", "*", "schema"))
	if err != nil || !slices.Equal(listed, frozen) {
		t.Errorf("the list names %v, want %v (%v)", listed, frozen, err)
	}
}

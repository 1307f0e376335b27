package workdir

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

func TestWalkTakesAnyNameAndDepthAndFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	want := []string{"link"}
	path := "Entw\xfcrfe"
	for len(path) < 5000 { // longer than a system call takes
		want = append(want, path)
		err = errors.Join(err, root.Mkdir(path, 0o700))
		path += "/" + strings.Repeat("\xff", 250)
	}
	want = append(want, path)
	if err := errors.Join(err, root.WriteFile(path, nil, 0o600), root.Symlink("Entw\xfcrfe", "link")); err != nil {
		t.Fatal(err)
	}
	var got []string
	err = Walk(dir, func(e Entry) { got = append(got, e.Path) })
	slices.Sort(got)
	slices.Sort(want)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %d entries and %v, want %d", len(got), err, len(want))
	}
}

package bundle

import (
	"archive/tar"
	"bytes"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
)

// archiveWith returns a bundle of files, of directories like d/, and of links like NAME->TARGET or NAME=>FIRST.
func archiveWith(t *testing.T, entries string) *bytes.Buffer {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for word := range strings.FieldsSeq(entries) {
		h := &tar.Header{Name: word, Mode: 0o755}
		if name, target, ok := strings.Cut(word, "->"); ok {
			h.Name, h.Linkname, h.Typeflag = name, target, tar.TypeSymlink
		}
		if name, first, ok := strings.Cut(word, "=>"); ok {
			h.Name, h.Linkname, h.Typeflag = name, first, tar.TypeLink
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}

func TestMergerTakesOnlyWhatAGraftNames(t *testing.T) {
	for _, c := range []struct {
		graft         Graft
		entries, want string
	}{
		{Graft{Source: "b", Path: "out/b"}, "b", "out/a out/b out/link sent"},
		{Graft{Source: "b", Path: "out", Folder: "3"}, "out/ out/a out/same=>out/a", "3/out/a 3/out/same out/a out/link sent"},
		{Graft{Source: "b", Path: ".", Filter: Filter{Pattern: "*.csv"}}, "x.csv .profile", "out/a out/link sent x.csv"},
		{Graft{Source: "a", Path: "out/a"}, "a", "out/a out/link sent"},
		{Graft{Source: "b", Path: "out/a"}, "a", "collision at out/a with a"},
		{Graft{Source: "b", Path: "."}, "sent", "collision at sent with "},
		{Graft{Source: "b", Path: "."}, "out", "collision at out with "},
		{Graft{Source: "b", Path: "out/link/x"}, "x", "collision at out/link with a"},
		{Graft{Source: "b", Path: "out/b"}, "c", "the machine has sent out/c instead of out/b"},
		{Graft{Source: "b", Path: "dir"}, "dir/ dir/x=>sent", "the machine has sent sent instead of dir"},
		{Graft{Source: "b", Path: "dir", Folder: "3"}, "dir/ dir/x->../../sent", "dir/x is a link to ../../sent, which lies outside"},
	} {
		root, err := os.OpenRoot(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		m := Unpacker{}.NewMerger(root)
		err = m.Unpack(archiveWith(t, "sent"))
		_, added := m.Add(archiveWith(t, "out/ out/a out/link->."), Graft{Source: "a", Path: "out"}, nil)
		if err != nil || added != nil {
			t.Fatal(err, added)
		}
		_, err = m.Add(archiveWith(t, c.entries), c.graft, nil)
		got := filesIn(root)
		if collision, ok := errors.AsType[*Collision](err); ok {
			got = "collision at " + collision.Path + " with " + collision.First
		} else if err != nil {
			got, _, _ = strings.Cut(err.Error(), " of the directory")
		}
		if got != c.want {
			t.Errorf("%+v with %s: got %q, want %q", c.graft, c.entries, got, c.want)
		}
		m.Close()
		_ = root.Close()
	}
}

func filesIn(root *os.Root) string {
	var names []string
	_ = fs.WalkDir(root.FS(), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name)
		}
		return err
	})
	return strings.Join(names, " ")
}

func FuzzMergerWritesOnlyBelowItsGraft(f *testing.F) {
	f.Add("out/ out/a out/b=>out/a out/c->a out/c/d")
	f.Add("out/up->.. out/up/x ../y")
	f.Fuzz(func(t *testing.T, entries string) {
		if strings.ContainsRune(entries, 0) || strings.Contains(entries, "/->") || strings.Contains(entries, "/=>") {
			return // archive/tar does not write those
		}
		root, err := os.OpenRoot(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		m := Unpacker{}.NewMerger(root)
		defer m.Close()
		_, _ = m.Add(archiveWith(t, entries), Graft{Source: "a", Path: "out", Folder: "3"}, nil) // it may refuse them
		for name := range strings.FieldsSeq(filesIn(root)) {
			if !isWithin(name, "3/out") {
				t.Errorf("%q has made %s", entries, name)
			}
		}
	})
}

package bundle

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// taskDirectory returns a directory with each kind of file that a bundle can carry.
func taskDirectory(t testing.TB) *os.Root {
	t.Helper()
	dir := t.TempDir()
	var errs []error
	for _, name := range []string{"top.txt", "out/a.txt", "out/b.log", "out/sub/c.txt", "out/sub/deep/d", "other/e.txt", "out/" + strings.Repeat("long", 50)} {
		at := filepath.Join(dir, name)
		errs = append(errs, os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte("contents of "+name), 0o640))
	}
	sparse, err := os.Create(filepath.Join(dir, "out/sub/sparse"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = sparse.WriteAt([]byte("middle"), 1<<20)
	errs = append(errs, err, sparse.Truncate(3<<20), sparse.Close(),
		os.Mkdir(filepath.Join(dir, "out/empty"), 0o700),
		os.Symlink("c.txt", filepath.Join(dir, "out/sub/near")),
		os.Symlink("../a.txt", filepath.Join(dir, "out/sub/far")),
		os.Link(filepath.Join(dir, "out/sub/c.txt"), filepath.Join(dir, "out/sub/same.txt")))
	root, err := os.OpenRoot(dir)
	if err := errors.Join(append(errs, err)...); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = root.Close() })
	return root
}

func packPath(t testing.TB, root *os.Root, at string, f Filter) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := Pack(&b, []Item{{Path: at, In: root, Name: path.Base(at), Filter: &f, Results: &Results{Skip: true, Sent: &Manifest{}}}}); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func partOf(at string, f Filter, packed []byte) Part {
	return Part{Path: at, Filter: f, Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil }}
}

// contentsOf describes each entry of a bundle, and counts its notes.
func contentsOf(t *testing.T, packed []byte) (entries map[string]string, skipped int) {
	t.Helper()
	entries = map[string]string{}
	err := Walk(bytes.NewReader(packed), func(e *Entry) error {
		if e.Skipped != "" {
			skipped++
		}
		if e.Name == "" {
			return nil
		}
		if _, twice := entries[e.Name]; twice && !e.Mode.IsDir() {
			t.Errorf("%s comes twice", e.Name)
		}
		var data bytes.Buffer
		if e.Mode.IsRegular() && e.SameAs == "" {
			if err := e.Print(&data); err != nil {
				return err
			}
		}
		text := fmt.Sprintf("%d bytes, %q", data.Len(), bytes.Trim(data.Bytes(), "\x00"))
		entries[e.Name] = fmt.Sprint(e.Mode, e.Modified.UnixNano(), e.Origin, e.Link, e.SameAs, e.Size(), text)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return entries, skipped
}

func TestSelectGivesWhatPackWouldHave(t *testing.T) {
	root := taskDirectory(t)
	filters := []Filter{{}, {Exclude: []string{"*.log"}}, {Exclude: []string{"deep"}}, {Exclude: []string{"deep/", "a.txt/"}}, {Pattern: "**/*.txt"}}
	for _, stored := range [][]string{{"."}, {"out"}, {"out/sub"}, {"out", "out/sub"}, {"out/a.txt", "out"}, {"out/sub/deep", "."}} {
		var parts []Part
		for _, at := range stored {
			parts = append(parts, partOf(at, Filter{}, packPath(t, root, at, Filter{})))
		}
		for _, at := range []string{".", "out", "out/a.txt", "out/empty", "out/sub", "out/sub/sparse", "out/sub/deep/d"} {
			if !slices.ContainsFunc(parts, func(p Part) bool { return p.Covers(at, true) }) {
				continue
			}
			for _, f := range filters {
				var b bytes.Buffer
				if err := Select(&b, parts, Selection{Path: at, Filter: f, Skip: true}); err != nil {
					t.Fatalf("%s from %q: %v", at, stored, err)
				}
				got, gotSkipped := contentsOf(t, b.Bytes())
				want, wantSkipped := contentsOf(t, packPath(t, root, at, f))
				if !maps.Equal(got, want) || (gotSkipped > 0) != (wantSkipped > 0) && f.Pattern == "" && len(parts) == 1 {
					t.Errorf("%s with %v from %q:\ngot  %d notes, %v\nwant %d notes, %v", at, f, stored, gotSkipped, got, wantSkipped, want)
				}
			}
		}
	}
}

func TestSelectPutsPartsBelowTheirDirectories(t *testing.T) {
	root := taskDirectory(t)
	texts := Filter{Pattern: "other/*.txt"}
	parts := []Part{
		partOf("out/sub/deep", Filter{}, packPath(t, root, "out/sub/deep", Filter{})),
		partOf("other", texts, packPath(t, root, "other", texts)),
	}
	var b bytes.Buffer
	if err := Select(&b, parts, Selection{Path: ".", Skip: true, Warning: "some are missing"}); err != nil {
		t.Fatal(err)
	}
	got, _ := contentsOf(t, b.Bytes())
	want := []string{"other", "other/e.txt", "out/sub/deep", "out/sub/deep/d"}
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) || !bytes.Contains(b.Bytes(), []byte("some are missing")) {
		t.Errorf("got %q, want %q and the warning", names, want)
	}
	for at, want := range map[string]error{"top.txt": ErrNotCovered, "out/sub/deep/none": ErrAbsent, "other/f.log": ErrNotCovered} {
		b.Reset()
		if err := Select(&b, parts, Selection{Path: at, Skip: true, Warning: "w"}); err != want || b.Len() > 0 {
			t.Errorf("%s: %v after %d bytes, want %q and none", at, err, b.Len(), want)
		}
	}
}

func TestSelectGivesAHardLinkedFileUnderEachOfItsNames(t *testing.T) {
	root := taskDirectory(t)
	if err := errors.Join(root.Link("out/sub/c.txt", "out/sub/third.txt"), root.Link("out/sub/sparse", "out/sub/thin")); err != nil {
		t.Fatal(err)
	}
	parts := []Part{partOf("out", Filter{}, packPath(t, root, "out", Filter{}))}
	for at, f := range map[string]Filter{"out/sub/same.txt": {}, "out/sub/thin": {}, "out": {Exclude: []string{"c.txt", "sparse"}}} {
		var b bytes.Buffer
		if err := Select(&b, parts, Selection{Path: at, Filter: f, Skip: true}); err != nil {
			t.Fatalf("%s: %v", at, err)
		}
		got, _ := contentsOf(t, b.Bytes())
		want, _ := contentsOf(t, packPath(t, root, at, f))
		if !maps.Equal(got, want) {
			t.Errorf("%s with %v:\ngot  %v\nwant %v", at, f, got, want)
		}
	}
}

func TestSelectLimitsTheFilesThatItGivesUnderASecondName(t *testing.T) {
	for count, refused := range map[int]bool{100: false, 101: true} {
		root := taskDirectory(t)
		for i := range count {
			name := fmt.Sprintf("out/%03d", i)
			if err := errors.Join(root.WriteFile(name+".first", []byte(name), 0o644), root.Link(name+".first", name+".second")); err != nil {
				t.Fatal(err)
			}
		}
		parts := []Part{partOf("out", Filter{}, packPath(t, root, "out", Filter{}))}
		err := Select(io.Discard, parts, Selection{Path: "out", Filter: Filter{Exclude: []string{"*.first"}}})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "fetch both") {
			t.Errorf("%d files: %v, want refused = %t", count, err, refused)
		}
	}
}

func TestSelectNamesWhatItCannotGive(t *testing.T) {
	root := taskDirectory(t)
	parts := []Part{partOf("out/sub", Filter{}, packPath(t, root, "out/sub", Filter{}))}
	for at, want := range map[string]string{
		"out/sub/far": "is a link to out/a.txt in the task's directory, which was not copied",
	} {
		if err := Select(io.Discard, parts, Selection{Path: at}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", at, err, want)
		}
	}
}

// linkedDirectory returns a task's directory with links of every kind, and some paths through them.
func linkedDirectory(t testing.TB) (root *os.Root, paths []string) {
	t.Helper()
	root = taskDirectory(t)
	for link, target := range map[string]string{
		"out/best":         "sub",
		"out/model":        "sub/deep/d",
		"out/chain":        "best/deep",
		"out/self":         ".",
		"out/top":          "..",
		"out/beside":       "../other",
		"out/winding":      "chain/../c.txt",
		"out/sub/deep/up":  "../../../top.txt",
		"out/sub/deep/c":   "../c.txt",
		"out/loop":         "loop",
		"out/dangling":     "none",
		"out/absolute":     t.TempDir(),
		"out/escaping":     "../..",
		"out/sp ace\"\xff": "../other/e.txt",
		"latest":           "out/sub/deep",
	} {
		if err := os.Symlink(target, filepath.Join(root.Name(), link)); err != nil {
			t.Fatal(err)
		}
		paths = append(paths, link)
	}
	// This file is what latest/c would be if .. were taken from the name latest.
	if err := root.WriteFile("c.txt", []byte("another file"), 0o600); err != nil {
		t.Fatal(err)
	}
	return root, append(paths, "out/best/c.txt", "out/best/near", "out/best/far", "out/best/none", "out/chain/d", "out/self/self/a.txt",
		"out/top/top.txt", "out/beside/e.txt", "out/model/x", "out/loop/x", "out/absolute/x", "out/escaping/x", "latest/d", "latest/c", "latest/up")
}

func TestSelectFollowsLinksAsPackDoes(t *testing.T) {
	root, paths := linkedDirectory(t)
	for _, stored := range [][]string{{"."}, {"latest", "out/best", "out/chain/d", "c.txt", "out", "other", "top.txt"}} {
		var parts []Part
		for _, at := range stored {
			parts = append(parts, partOf(at, Filter{}, packPath(t, root, at, Filter{})))
		}
		for _, at := range paths {
			for _, f := range []Filter{{}, {Exclude: []string{"out/best/deep"}}, {Pattern: "out/best/*.txt"}} {
				var b bytes.Buffer
				err := Select(&b, parts, Selection{Path: at, Filter: f, Skip: true})
				if _, absent := root.Stat(at); absent != nil {
					if err != ErrAbsent {
						t.Errorf("%s from %q: %v, want ErrAbsent", at, stored, err)
					}
					continue
				}
				if at == "out/top" {
					continue // the parts have no entry for the directory itself
				}
				if err != nil {
					t.Fatalf("%s from %q: %v", at, stored, err)
				}
				got, gotSkipped := contentsOf(t, b.Bytes())
				want, wantSkipped := contentsOf(t, packPath(t, root, at, f))
				if !maps.Equal(got, want) || gotSkipped != wantSkipped {
					t.Errorf("%s with %v from %q:\ngot  %d notes, %v\nwant %d notes, %v", at, f, stored, gotSkipped, got, wantSkipped, want)
				}
			}
		}
	}
}

func TestSelectDoesNotCallAbsentWhatLiesBehindALinkAndWasNotCopied(t *testing.T) {
	root, _ := linkedDirectory(t)
	for at, f := range map[string]Filter{
		"out/beside/e.txt": {},
		"out/model":        {Exclude: []string{"deep"}},
		"out/chain/d":      {Pattern: "out/*/d"},
	} {
		err := Select(io.Discard, []Part{partOf("out", f, packPath(t, root, "out", f))}, Selection{Path: at})
		if err == nil || !strings.Contains(err.Error(), "which was not copied to the members") {
			t.Errorf("%s with %v: %v", at, f, err)
		}
	}
}

func TestSelectPassesOnOnlyTheNotesThatConcernIt(t *testing.T) {
	root := taskDirectory(t)
	if err := syscall.Mkfifo(filepath.Join(root.Name(), "out/a.txt.pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	parts := []Part{partOf("out", Filter{}, packPath(t, root, "out", Filter{}))}
	for at, lacks := range map[string]bool{"out": true, "out/a.txt.pipe": true, "out/a.txt": false} {
		if err := Select(io.Discard, parts, Selection{Path: at}); (err != nil) != lacks {
			t.Errorf("%s: %v", at, err)
		}
	}
}

func FuzzSelect(f *testing.F) {
	linked, paths := linkedDirectory(f)
	for _, at := range paths {
		f.Add(packPath(f, linked, "out", Filter{}), at)
	}
	f.Add(packPath(f, taskDirectory(f), "out", Filter{}), "out/sub")
	f.Fuzz(func(t *testing.T, packed []byte, at string) {
		at = path.Clean(at)
		var b bytes.Buffer
		if !filepath.IsLocal(at) || Select(&b, []Part{partOf("out", Filter{}, packed)}, Selection{Path: at, Skip: true}) != nil {
			return
		}
		err := Walk(&b, func(e *Entry) error {
			if e.Name != "" && !isWithin(e.Name, path.Base(at)) {
				t.Errorf("the bundle of %s has %s", at, e.Name)
			}
			return nil
		})
		if err != nil {
			t.Errorf("the bundle of %s cannot be read: %v", at, err)
		}
	})
}

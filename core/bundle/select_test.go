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
	return Part{at, f, func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(packed)), nil }}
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
	filters := []Filter{{}, {Exclude: []string{"*.log"}}, {Exclude: []string{"deep"}}, {Pattern: "**/*.txt"}}
	for _, stored := range [][]string{{"."}, {"out"}, {"out/sub"}, {"out", "out/sub"}, {"out/a.txt", "out"}, {"out/sub/deep", "."}} {
		var parts []Part
		for _, at := range stored {
			parts = append(parts, partOf(at, Filter{}, packPath(t, root, at, Filter{})))
		}
		for _, at := range []string{".", "out", "out/a.txt", "out/empty", "out/sub", "out/sub/sparse", "out/sub/deep/d"} {
			if !slices.ContainsFunc(parts, func(p Part) bool { return p.Covers(at) }) {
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
	for _, at := range []string{"top.txt", "out/sub/deep/none", "other/f.log"} {
		b.Reset()
		if err := Select(&b, parts, Selection{Path: at, Skip: true, Warning: "w"}); err != ErrNotSelected || b.Len() > 0 {
			t.Errorf("%s: %v after %d bytes, want ErrNotSelected and none", at, err, b.Len())
		}
	}
}

func TestSelectNamesWhatItCannotGive(t *testing.T) {
	root := taskDirectory(t)
	parts := []Part{partOf("out", Filter{}, packPath(t, root, "out", Filter{}))}
	for at, want := range map[string]string{
		"out/sub/same.txt": "another name of out/sub/c.txt",
		"out/sub/near":     "is a link to c.txt",
		"out/sub/near/x":   "does not follow",
	} {
		if err := Select(io.Discard, parts, Selection{Path: at}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", at, err, want)
		}
	}
}

func FuzzSelect(f *testing.F) {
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

package bundle

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// buildTree returns a directory in which the name build is a directory, a file and a link.
func buildTree(t *testing.T) *os.Root {
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", `mkdir -p p/build p/file p/link p/deep/build p/empty/build
		touch p/build/a.o p/file/build p/deep/build/build; ln -s ../deep p/link/build`)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = root.Close() })
	return root
}

func TestAFinalSlashExcludesWhatRsyncDoes(t *testing.T) {
	if _, err := exec.LookPath("rsync"); err != nil {
		t.Skip("SKIPPED: no rsync here, so the final slash is NOT tested against it")
	}
	root := buildTree(t)
	for _, pattern := range []string{"build", "build/", "b*/", "/p/build/", "p/*/build/", "**/build/", "p/file/build/", "*.o/"} {
		cmd := exec.Command("rsync", "-an", "--out-format=%n", "--exclude", pattern, "p", t.TempDir())
		cmd.Dir = root.Name()
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		want := strings.Fields(strings.ReplaceAll(string(out), "/\n", "\n"))
		slices.Sort(want)
		entries, _ := contentsOf(t, packPath(t, root, "p", Filter{Exclude: []string{pattern}}))
		if got := slices.Sorted(maps.Keys(entries)); !slices.Equal(got, want) {
			t.Errorf("without %s: got %q, want %q", pattern, got, want)
		}
	}
}

func TestACopyHasTheFileThatAFinalSlashSpares(t *testing.T) {
	root := buildTree(t)
	filter := Filter{Exclude: []string{"build/"}}
	parts := []Part{partOf("p", filter, packPath(t, root, "p", filter))}
	var b bytes.Buffer
	if err := Select(&b, parts, Selection{Path: "p/file/build", Filter: filter, Skip: true, Warning: "incomplete"}); err != nil {
		t.Fatal(err)
	}
	if want := packPath(t, root, "p/file/build", filter); !bytes.Equal(b.Bytes(), want) {
		t.Errorf("got %q, want %q", bytes.Trim(b.Bytes(), "\x00"), bytes.Trim(want, "\x00"))
	}
	if err := Select(&b, parts, Selection{Path: "p/build", Filter: filter, Skip: true}); !errors.Is(err, ErrNotCovered) {
		t.Errorf("the excluded directory: got %v, want %v", err, ErrNotCovered)
	}
}

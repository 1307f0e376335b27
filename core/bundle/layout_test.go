package bundle

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A changingWriter calls change once, before it takes more than at bytes.
type changingWriter struct {
	bytes.Buffer
	at     int
	change func()
}

func (w *changingWriter) Write(b []byte) (int, error) {
	if w.change != nil && w.Len()+len(b) > w.at {
		w.change()
		w.change = nil
	}
	return w.Buffer.Write(b)
}

// A changingTree is a directory of random files, one of which is changed while it is packed.
type changingTree struct {
	dir    string
	victim string
	before map[string][]byte // the contents of each file, by its name
	after  []byte            // of the victim
	change func()
}

func newChangingTree(t *testing.T, r *rand.Rand) *changingTree {
	tree := &changingTree{dir: t.TempDir(), before: map[string][]byte{}}
	sizes := []int{0, 1, 500, 512, 5000, 3 * copyBuffer}
	files := 1 + r.IntN(4)
	for n := range files {
		name := fmt.Sprint("f", n)
		tree.before[name] = bytes.Repeat([]byte{byte('a' + n)}, sizes[r.IntN(len(sizes))])
		do(t, os.WriteFile(filepath.Join(tree.dir, name), tree.before[name], 0o644))
	}
	name := fmt.Sprint("f", r.IntN(files))
	tree.victim = filepath.Join(tree.dir, name)
	tree.after = bytes.Repeat([]byte("z"), max(0, len(tree.before[name])+[]int{-4000, -1, 0, 1, 600, 70000}[r.IntN(6)]))
	removes := r.IntN(6) == 0
	tree.change = func() {
		if removes {
			do(t, os.Remove(tree.victim))
			return
		}
		do(t, os.WriteFile(tree.victim, tree.after, 0o644))
		do(t, os.Chtimes(tree.victim, time.Time{}, time.Now().Add(time.Hour)))
	}
	return tree
}

// checkWhole fails the test unless each file in dir has contents that it once had in the tree.
func (tree *changingTree) checkWhole(t *testing.T, dir string) {
	for name, before := range tree.before {
		got, err := os.ReadFile(filepath.Join(dir, name))
		isVictim := name == filepath.Base(tree.victim)
		if err != nil || !bytes.Equal(got, before) && !(isVictim && bytes.Equal(got, tree.after)) {
			t.Errorf("%s has arrived with %d bytes that it never had: %v", name, len(got), err)
		}
	}
}

func TestABundleArrivesWholeOrIsVoided(t *testing.T) {
	voided := 0
	const seeds = 400
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 0))
			tree := newChangingTree(t, r)
			layout, err := Measure([]Item{{Path: tree.dir, Name: "."}})
			do(t, err)
			w := &changingWriter{at: r.IntN(int(layout.Size)), change: tree.change}
			changed, err := layout.PackOrVoid(w)
			do(t, err)
			if int64(w.Len()) != layout.Size {
				t.Fatalf("wrote %d bytes, want %d", w.Len(), layout.Size)
			}
			to := t.TempDir()
			err = Unpack(&w.Buffer, open(t, to), nil)
			if len(changed) == 0 {
				do(t, err)
				tree.checkWhole(t, to)
				return
			}
			voided++
			if !slices.Equal(changed, []string{tree.victim}) {
				t.Errorf("changed = %q, want %s", changed, tree.victim)
			}
			if !errors.Is(err, ErrVoided) {
				t.Errorf("Unpack returned %v, want ErrVoided", err)
			}
		})
	}
	if voided < seeds/5 || voided > seeds*4/5 {
		t.Errorf("%d of %d bundles were voided, so the test hardly tries one of the outcomes", voided, seeds)
	}
}

func TestFilesThatTradeSizesAreBothNamed(t *testing.T) {
	dir := t.TempDir()
	a := filepath.Join(dir, "a")
	b := filepath.Join(dir, "b")
	do(t, os.WriteFile(a, make([]byte, 1024), 0o644), os.WriteFile(b, make([]byte, 2048), 0o644))
	layout, err := Measure([]Item{{Path: dir, Name: "."}})
	do(t, err, os.WriteFile(a, make([]byte, 2048), 0o644), os.WriteFile(b, make([]byte, 1024), 0o644))
	changed, err := layout.PackOrVoid(new(bytes.Buffer))
	if err != nil || !slices.Equal(changed, []string{a, b}) {
		t.Errorf("PackOrVoid = %q, %v; want both files", changed, err)
	}
}

func TestPackStaysWithinItsLayout(t *testing.T) {
	file := filepath.Join(t.TempDir(), "log")
	do(t, os.WriteFile(file, []byte("short"), 0o644))
	layout, err := Measure([]Item{{Path: file, Name: "log"}})
	do(t, err, os.WriteFile(file, []byte("a little longer"), 0o644))
	do(t, layout.Pack(new(bytes.Buffer))) // it still fits into its block

	do(t, os.WriteFile(file, make([]byte, 2*blockSize), 0o644))
	var out bytes.Buffer
	err = layout.Pack(&out)
	if !errors.Is(err, ErrChanged) || int64(out.Len()) > layout.Size {
		t.Fatalf("Pack wrote %d of %d bytes, and returned %v", out.Len(), layout.Size, err)
	}
	if changed := layout.Changed(err); !slices.Equal(changed, []string{file}) {
		t.Errorf("Changed = %q, want %s", changed, file)
	}
}

func TestALinkWithoutATargetIsCalledSo(t *testing.T) {
	link := filepath.Join(t.TempDir(), "link")
	do(t, os.Symlink("gone", link))
	_, err := Measure([]Item{{Path: link, Name: "link"}})
	failed, ok := errors.AsType[*FileError](err)
	if !ok || failed.Path != link || !strings.Contains(err.Error(), "it is a link to gone, which does not exist") {
		t.Errorf("Measure returned %v", err)
	}
}

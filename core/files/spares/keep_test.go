package spares

import (
	"os"
	"sync"
	"testing"

	"hb/core"
)

// single prepares an attempt that is no element.
func (m *machine) single(f core.Fence, sent []byte) string {
	m.t.Helper()
	return m.prepare(Attempt{Fence: f, Dir: m.dirOf(f)}, sent)
}

func TestOnlyEqualInputsAreKeptOnce(t *testing.T) {
	m := newMachine(t, t.TempDir())
	from := t.TempDir()
	writeFile(t, from+"/model", []byte("sent"))
	writeFile(t, from+"/patched", []byte("sent"))
	first := m.single(1, pack(t, from))
	second := m.single(2, pack(t, from))
	writeFile(t, second+"/patched", []byte("mine"))
	m.end(1)
	m.end(2)
	for name, want := range map[string]bool{"/model": true, "/patched": false} {
		if got := statOf(t, first+name).Ino == statOf(t, second+name).Ino; got != want {
			t.Errorf("%s is shared: %v, want %v", name, got, want)
		}
	}
	check(t, os.RemoveAll(first))
	if text, err := os.ReadFile(second + "/model"); err != nil || string(text) != "sent" {
		t.Errorf("without the first attempt the second has %q: %v", text, err)
	}
	if n := m.countSpares(); n != 0 {
		t.Errorf("single tasks have left %d spares", n)
	}
}

// The lines of a list end side by side on a machine with several slots.
func TestAttemptsThatEndTogetherKeepOneCopy(t *testing.T) {
	const attempts = 32
	m := newMachine(t, t.TempDir())
	sent := bundleOf(t, large())
	for f := core.Fence(1); f <= attempts; f++ {
		m.prepare(m.element(f, sent), sent)
	}
	m.end(1)
	check(t, os.RemoveAll(m.dirOf(1))) // the others must agree on a new holder
	var ending sync.WaitGroup
	for f := core.Fence(2); f <= attempts; f++ {
		m.End(t.Context(), f, ending.Go)
	}
	ending.Wait()
	if links := statOf(t, m.dirOf(attempts)+"/model").Nlink; links != attempts-1 {
		t.Errorf("%d attempts share the file, want %d", links, attempts-1)
	}
}

func TestListsWhoseFilesDifferOnlyInContentsKeepOneCopyEach(t *testing.T) {
	const lines = 5
	m := newMachine(t, t.TempDir())
	contents := []string{"even", "odd."}
	for f := core.Fence(1); f <= 2*lines; f++ {
		m.run(bundleOf(t, []byte(contents[f%2])), f)
	}
	for f := core.Fence(1); f <= 2*lines; f++ {
		name := m.dirOf(f) + "/model"
		text, err := os.ReadFile(name)
		check(t, err)
		if links := statOf(t, name).Nlink; links != lines || string(text) != contents[f%2] {
			t.Errorf("attempt %d has %q with %d links, want %q with %d", f, text, links, contents[f%2], lines)
		}
	}
	m.wantWritten("model", 4)
}

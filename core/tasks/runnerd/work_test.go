package runnerd

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
)

// asNobody calls a function that root's rights over files do not help.
func asNobody(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: the thread ends with its rights
		_, _ = unix.SetfsuidRetUid(65534)
		f()
	}()
	<-done
}

// The module cache of Go, among others, is read-only. One such directory must neither stay
// for ever, nor keep others.
func TestADirectoryThatATaskHasMadeReadOnlyGoes(t *testing.T) {
	data := t.TempDir()
	for _, dir := range []string{data, filepath.Dir(data)} {
		if err := os.Chmod(dir, 0o777); err != nil {
			t.Fatal(err)
		}
	}
	long := time.Now().Add(-time.Hour)
	asNobody(func() {
		if err := os.MkdirAll(spoolsDir(data), 0o700); err != nil {
			t.Error(err)
		}
		for f := range core.Fence(2) {
			root, err := MakeWorkDir(data, f+1, false)
			if err != nil {
				t.Error(err)
				return
			}
			defer root.Close()
			if err := root.MkdirAll("cache/module", 0o755); err != nil {
				t.Error(err)
			}
			if err := root.WriteFile("cache/module/file", nil, 0o444); err != nil {
				t.Error(err)
			}
			for _, dir := range []string{"cache/module", "cache", "."} {
				if err := root.Chmod(dir, 0o555); err != nil {
					t.Error(err)
				}
			}
			if err := os.Chtimes(WorkDir(data, f+1), long, long); err != nil {
				t.Error(err)
			}
		}
		for f := range core.Fence(2) {
			if err := OutputOf(data).Drop(f + 1); err != nil {
				t.Error(err)
			}
		}
	})
	if left, err := os.ReadDir(workDir(data)); err != nil || len(left) > 0 {
		t.Errorf("%v are left, %v", left, err)
	}
}

// A task may write its result in its first hour and run for a day: nobody has had the time to
// fetch that when it ends.
func TestWhatATaskHasLeftIsKeptFromItsEndOn(t *testing.T) {
	w := newWorkshop(t)
	root, err := MakeWorkDir(w.dir, w.fence+1<<20, false)
	if err != nil {
		t.Fatal(err)
	}
	root.Close()
	f := w.start(spec{argv: []string{"sh", "-c", "echo out; until test -s ../../spool/*; do sleep 0.01; done; touch -d '3 days ago' . ../../spool/*"}, cwd: WorkDir(w.dir, w.fence+1<<20)})
	if r := w.result(); r.Exit != 0 {
		t.Fatal(r)
	}
	left, err := OutputOf(w.dir).List(func(core.Fence) bool { return false })
	if err != nil || len(left) != 1 || left[0].Fence != f || time.Since(time.Unix(0, left[0].Written)) > 24*time.Hour {
		t.Errorf("it has left %+v, %v", left, err)
	}
	if out := w.output(f); len(out) != 1 || out[0].data != "out\n" {
		t.Errorf("%v is left of its output", out)
	}
}

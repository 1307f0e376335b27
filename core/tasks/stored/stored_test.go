package stored

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/tasks/spool"
	"hb/core/tasks/workdir"
)

func TestWhatAttemptsHaveLeftIsListedAndDropped(t *testing.T) {
	data, now := t.TempDir(), time.Now().Truncate(time.Second)
	output, live := In(data), func(f core.Fence) bool { return f == 7 }
	if left, err := output.List(live); err != nil || len(left) > 0 {
		t.Fatalf("before any task has run: %v, %v", left, err)
	}
	for name, age := range map[string]time.Duration{
		"spool/5": 3 * time.Hour, "spool/5.33554432-33000000": 2 * time.Hour, "spool/5.failed": 3 * time.Hour,
		"spool/10": time.Hour, "spool/10.more/33554432-33000000": 0, "work/10/a/b": 0,
		"spool/7": 0, "work/7/a": 0, "spool/other": 0,
	} {
		path := filepath.Join(data, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("x"), 0o600), os.Chtimes(path, now, now.Add(-age))); err != nil {
			t.Fatal(err)
		}
	}
	left, err := output.List(live)
	if err != nil || len(left) != 2 {
		t.Fatalf("%+v, %v", left, err)
	}
	if l := left[0]; l.Fence != 5 || l.Inodes != 3 || !l.Failed || l.Written != now.Add(-2*time.Hour).UnixNano() {
		t.Errorf("the first is %+v", l)
	}
	if l := left[1]; l.Fence != 10 || l.Inodes != 6 || l.Failed {
		t.Errorf("the second is %+v", l)
	}
	if err := errors.Join(output.Drop(5), output.Drop(10)); err != nil {
		t.Fatal(err)
	}
	if files, err := filepath.Glob(filepath.Join(data, "*", "*")); err != nil || len(files) != 3 {
		t.Errorf("%q are left, %v; want those of 7, and the other", files, err)
	}
}

// Shared inputs are hard links. Where each takes an inode, dropping them must count as making room.
func TestHardLinksOnTmpfsCountAsInodes(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "hb-test-")
	if err != nil {
		t.Skipf("SKIPPED: no /dev/shm, so inodes of tmpfs are NOT tested in this run: %v", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) }) // only empty files would stay
	work := workdir.Path(dir, 1<<20)
	if err := errors.Join(os.MkdirAll(work, 0o700), os.WriteFile(work+"/a", nil, 0o600), os.Link(work+"/a", work+"/b")); err != nil {
		t.Fatal(err)
	}
	left, err := In(dir).List(func(core.Fence) bool { return false })
	if err != nil || len(left) != 1 || left[0].Inodes != 3 {
		t.Errorf("a directory with two links takes %+v (%v), want 3 inodes", left, err)
	}
}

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
		if err := os.MkdirAll(spool.Dir(data), 0o700); err != nil {
			t.Error(err)
		}
		for f := range core.Fence(2) {
			root, err := workdir.Make(data, f+1, false)
			if err != nil {
				t.Error(err)
				return
			}
			defer root.Close()
			if err := root.MkdirAll("cache/m\xf6dule", 0o755); err != nil {
				t.Error(err)
			}
			if err := root.WriteFile("cache/m\xf6dule/file", nil, 0o444); err != nil {
				t.Error(err)
			}
			for _, dir := range []string{"cache/m\xf6dule", "cache", "."} {
				if err := root.Chmod(dir, 0o555); err != nil {
					t.Error(err)
				}
			}
			if err := os.Chtimes(workdir.Path(data, f+1), long, long); err != nil {
				t.Error(err)
			}
		}
		for f := range core.Fence(2) {
			if err := In(data).Drop(f + 1); err != nil {
				t.Error(err)
			}
		}
	})
	if left, err := os.ReadDir(workdir.Dir(data)); err != nil || len(left) > 0 {
		t.Errorf("%v are left, %v", left, err)
	}
}

func TestALateMarkDoesNotProlongResults(t *testing.T) {
	data := t.TempDir()
	dir := workdir.Path(data, 1)
	ended := time.Now().Add(-time.Hour).Truncate(time.Second)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.Chtimes(dir, ended, ended), os.WriteFile(dir+".synced", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	results := In(data)
	list, err := results.List(func(core.Fence) bool { return false })
	if err != nil || len(list) != 1 || list[0].Written != ended.UnixNano() {
		t.Errorf("got %+v and %v, want one result from %v", list, err, ended)
	}
	err = results.Drop(1)
	if rest, _ := os.ReadDir(workdir.Dir(data)); err != nil || len(rest) > 0 {
		t.Errorf("Drop returns %v and leaves %v, want nothing", err, rest)
	}
}

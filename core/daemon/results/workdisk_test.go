package results

import (
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/tasks/spool"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
)

func TestAFullWorkDiskEvictsOnlyResultsThatTakeRoomOnIt(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(workdir.MakeDir(dir), os.Mkdir(spool.Dir(dir), 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("hb", workdir.Dir(dir), "tmpfs", 0, "size=20m"); err != nil {
		t.Skipf("SKIPPED: no tmpfs can be mounted, so a disk for the directory work is NOT tested in this run: %v", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(workdir.Dir(dir), unix.MNT_DETACH) })
	// The oldest result is only output. The others fill the small disk.
	paths := []string{spool.Path(dir, 1), workdir.Path(dir, 2), workdir.Path(dir, 3)}
	for i, path := range paths {
		written := time.Now().Add(time.Duration(i-120) * time.Minute)
		if err := errors.Join(os.WriteFile(path, make([]byte, 9<<20), 0o600), os.Chtimes(path, written, written)); err != nil {
			t.Fatal(err)
		}
	}
	live := func() ([]core.Fence, bool) { return nil, true }
	k := &Keeper{dir: dir, sweeper: testSweeper(dir, live, 24*time.Hour, largeDisk(1<<20, 1<<20))}
	k.sweeper.Work = workDisk{outputDisk{stored.In(dir), dir, live, nil}}
	wantKept := func(when string, err error, want ...bool) {
		t.Helper()
		got := []bool{stored.Has(dir, 1), stored.Has(dir, 2), stored.Has(dir, 3)}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, and the results are kept: %v; want %v", when, err, got, want)
		}
	}
	wantKept("making room", k.MakeRoom(workdir.Dir(dir), 1<<20, 0), true, false, true)
	if err := os.WriteFile(workdir.Dir(dir)+"/other", make([]byte, 9<<20), 0o600); err != nil {
		t.Fatal(err)
	}
	wantKept("sweeping", k.sweeper.Sweep(true), true, false, false)
}

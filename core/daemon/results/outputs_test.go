package results

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/daemon/retention"
	"hb/core/files/space"
	"hb/core/node/tasks"
	"hb/core/tasks/stored"
	"hb/core/tasks/workdir"
)

func largeDisk(inodes, free int64) space.Usage {
	return space.Usage{Total: space.Amount{Bytes: 1 << 42, Inodes: inodes}, Free: space.Amount{Bytes: 1 << 42, Inodes: free}}
}

// fixedDisk is a data directory on a disk whose usage only the test changes.
type fixedDisk struct {
	outputDisk
	usage *space.Usage
}

func (d fixedDisk) Usage() (space.Usage, error) { return *d.usage, nil }

// testSweeper returns the sweeper of a node without records.
func testSweeper(dir string, live func() ([]core.Fence, bool), keep time.Duration, usage space.Usage) *retention.Sweeper {
	return retention.New(retention.Options{
		Disk: fixedDisk{outputDisk{stored.In(dir), dir, live, nil}, &usage}, Keep: keep, Records: history.NewTasks(history.Memory()),
		View: func() (tasks.RetentionView, error) {
			return tasks.RetentionView{Applied: uint64(time.Now().UnixNano()), Now: time.Now().UnixNano()}, nil
		},
		Now: time.Now, Log: func(bool, string) {},
	})
}

func TestOutputIsEvictedWhenInodesRunOut(t *testing.T) {
	dir, live := t.TempDir(), func() ([]core.Fence, bool) { return nil, true }
	for f := range core.Fence(5) {
		root, err := workdir.Make(dir, f+1, false)
		if err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(-time.Duration(4-f) * 2 * time.Hour)
		if err := errors.Join(root.Close(), os.Chtimes(workdir.Path(dir, f+1), at, at)); err != nil {
			t.Fatal(err)
		}
	}
	var said []string
	s := testSweeper(dir, live, 24*time.Hour, largeDisk(100, 12)) // 15 are to be free
	s.Log = func(_ bool, text string) { said = append(said, text) }
	want := func(err error, fences ...core.Fence) {
		t.Helper()
		left, failed := stored.In(dir).List(func(core.Fence) bool { return false })
		if err != nil || failed != nil || !slices.EqualFunc(left, fences, func(l stored.Result, f core.Fence) bool { return l.Fence == f }) {
			t.Fatalf("%+v are left (%v, %v), want %v", left, err, failed, fences)
		}
	}
	want(s.Sweep(false), 4, 5)
	if len(said) != 1 || !strings.Contains(said[0], "deleted 3 outputs before their time") {
		t.Errorf("the node says %q", said)
	}
	want(s.Sweep(false), 5)   // it is in its first hour
	want(s.MakeRoom(0, 2), 5) // it would not help
	s.Now = func() time.Time { return time.Now().Add(time.Second) }
	want(s.MakeRoom(0, 1))
	if status := s.Records.Status(); status.DroppedOutputs != 5 {
		t.Errorf("the status is %+v", status)
	}
}

func TestLiveAttemptsKeepTheirDirectories(t *testing.T) {
	dir, old := t.TempDir(), time.Now().Add(-24*time.Hour)
	for f := range core.Fence(4) {
		root, err := workdir.Make(dir, f+1, false)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(root.Close(), os.Chtimes(workdir.Path(dir, f+1), old, old)); err != nil {
			t.Fatal(err)
		}
	}
	var live []core.Fence
	var known bool
	s := testSweeper(dir, func() ([]core.Fence, bool) { return live, known }, 2*time.Hour, largeDisk(0, space.Unlimited))
	check := func(want ...core.Fence) {
		t.Helper()
		if err := s.Sweep(true); err != nil {
			t.Fatal(err)
		}
		for f := range core.Fence(4) {
			if _, err := os.Stat(workdir.Path(dir, f+1)); (err == nil) != slices.Contains(want, f+1) {
				t.Errorf("directory %d: %v; want only %v", f+1, err, want)
			}
		}
	}
	check(1, 2, 3, 4) // after a restart, any may still run
	live, known = []core.Fence{1, 2}, true
	check(1, 2)
	live = nil
	check()
}

func TestSparesGoBeforeOutput(t *testing.T) {
	for name, free := range map[string]func(*retention.Sweeper) error{
		"sweep":     func(s *retention.Sweeper) error { return s.Sweep(false) },
		"make room": func(s *retention.Sweeper) error { return s.MakeRoom(0, 1) },
	} {
		dir := t.TempDir()
		root, err := workdir.Make(dir, 1, false)
		if err != nil {
			t.Fatal(err)
		}
		old := time.Now().Add(-2 * time.Hour)
		if err := errors.Join(root.Close(), os.Chtimes(workdir.Path(dir, 1), old, old)); err != nil {
			t.Fatal(err)
		}
		s := testSweeper(dir, func() ([]core.Fence, bool) { return nil, true }, 24*time.Hour, largeDisk(100, 6))
		s.ClearSpares = func() bool {
			*s.Disk.(fixedDisk).usage = largeDisk(100, 50)
			return true
		}
		if err := free(s); err != nil || !stored.Has(dir, 1) {
			t.Errorf("%s: got %v, and the output is kept: %v; want it kept", name, err, stored.Has(dir, 1))
		}
	}
}

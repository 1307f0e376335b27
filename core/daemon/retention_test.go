package daemon

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/files/space"
	"hb/core/node/tasks"
	"hb/core/tasks/runnerd"
)

func largeDisk(inodes, free int64) space.Usage {
	return space.Usage{Total: space.Amount{Bytes: 1 << 42, Inodes: inodes}, Free: space.Amount{Bytes: 1 << 42, Inodes: free}}
}

// testSweeper returns the sweeper of a node without records, on a large and empty disk.
func testSweeper(dir string, live *attempts, keep time.Duration) *sweeper {
	s := &sweeper{
		dataDir: dir, keep: keep, records: history.NewTasks(history.Memory()), live: live, output: runnerd.OutputOf(dir),
		view: func() (tasks.RetentionView, error) {
			return tasks.RetentionView{Applied: 1, Now: time.Now().UnixNano()}, nil
		},
		usage: func(string) (space.Usage, error) { return largeDisk(0, space.Unlimited), nil },
		log:   func(bool, string) {},
	}
	s.kept.Store(&keptOutput{})
	return s
}

func TestOutputGivesWayWhenInodesRunOutAndTheNodeSaysSo(t *testing.T) {
	dir, live := t.TempDir(), &attempts{pids: map[core.Fence]int{}}
	live.begin(nil)
	for f := range core.Fence(5) {
		root, err := runnerd.MakeWorkDir(dir, f+1, false)
		if err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(-time.Duration(4-f) * 2 * time.Hour)
		if err := errors.Join(root.Close(), os.Chtimes(runnerd.WorkDir(dir, f+1), at, at)); err != nil {
			t.Fatal(err)
		}
	}
	var said []string
	s := testSweeper(dir, live, 24*time.Hour)
	s.log = func(_ bool, text string) { said = append(said, text) }
	s.usage = func(string) (space.Usage, error) { return largeDisk(100, 12), nil } // 15 are to be free
	want := func(err error, fences ...core.Fence) {
		t.Helper()
		left, failed := s.output.List(func(core.Fence) bool { return false })
		if err != nil || failed != nil || !slices.EqualFunc(left, fences, func(l runnerd.Left, f core.Fence) bool { return l.Fence == f }) {
			t.Fatalf("%+v are left (%v, %v), want %v", left, err, failed, fences)
		}
	}
	want(s.sweep(), 4, 5)
	if len(said) != 1 || !strings.Contains(said[0], "deleted 3 outputs before their time") {
		t.Errorf("the node says %q", said)
	}
	want(s.sweep(), 5)        // it is in its first hour
	want(s.makeRoom(0, 2), 5) // it would not help
	s.futile = time.Time{}
	want(s.makeRoom(0, 1))
	if status := s.records.Status(); status.DroppedOutputs != 5 {
		t.Errorf("the status is %+v", status)
	}
}

package daemon

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/files/space"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// A node that is started again must not take the tasks that went on meanwhile for ended ones.
func TestWhatStillRunsKeepsItsDirectoryOverARestartOfItsNode(t *testing.T) {
	dir := t.TempDir()
	tasks := &executor{runner: runnerd.Options{DataDir: dir}, live: attempts{pids: map[core.Fence]int{}}, sessions: newMailbox[*session]()}
	long := time.Now().Add(-time.Hour * 24)
	if err := os.Mkdir(filepath.Join(dir, "spool"), 0o700); err != nil {
		t.Fatal(err)
	}
	for f := range core.Fence(4) {
		root, err := runnerd.MakeWorkDir(dir, f+1, false)
		if err != nil {
			t.Fatal(err)
		}
		root.Close()
		if err := os.Chtimes(runnerd.WorkDir(dir, f+1), long, long); err != nil {
			t.Fatal(err)
		}
	}
	sweeper := testSweeper(dir, &tasks.live, 2*time.Hour, largeDisk(0, space.Unlimited))
	left := func() (there []core.Fence) {
		t.Helper()
		if err := sweeper.Sweep(true); err != nil {
			t.Fatal(err)
		}
		for f := range core.Fence(4) {
			if _, err := os.Stat(runnerd.WorkDir(dir, f+1)); err == nil {
				there = append(there, f+1)
			}
		}
		return there
	}
	if got := left(); len(got) != 4 {
		t.Errorf("before the node knows what runs, only %v are left", got)
	}
	tasks.live.note(2, 0) // its files are here, and it waits for a slot
	tasks.live.note(3, 77)
	tasks.adopt(&wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: []*wire.Started{{Fence: 1}}}})
	if got := left(); !slices.Equal(got, []core.Fence{1, 2}) {
		t.Errorf("of 1, that runs, and 2, that waits, %v are left", got)
	}
	tasks.seen(node.RunnerAnswer{Body: &wire.FromRunner_Gone{Gone: 1}})
	tasks.order(node.RunnerOrder{Body: &wire.ToRunner_Release{Release: 2}})
	if got := left(); len(got) > 0 {
		t.Errorf("%v are left of what has ended", got)
	}
}

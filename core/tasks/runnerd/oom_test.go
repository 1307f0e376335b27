package runnerd

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"hb/core/linux"
	"hb/core/tasks/confine"
	"hb/core/tasks/spool"
	"hb/core/wire"
)

// taskScore returns the oom_score_adj that the manual gives a task without a memory limit.
func taskScore() string { return fmt.Sprintln(min(max(linux.OOMScore(os.Getpid()), 0)+200, 1000)) }

func TestTheKernelKillsTasksFirst(t *testing.T) {
	w, want := newWorkshop(t), taskScore()
	w.start(shell(`want=` + want + `(until grep -qx $want /proc/self/oom_score_adj; do :; done) & wait; cat /proc/$$/oom_score_adj`))
	if r := w.result(); string(r.StdoutTail) != want {
		t.Error(r)
	}
}

// Some of these tasks fork before their own score is raised, and end before they are watched.
func TestTheKernelKillsKeptChildrenFirst(t *testing.T) {
	both(t, "short, silent tasks", func(t *testing.T, w *workshop) {
		file := filepath.Join(t.TempDir(), "pid")
		s := shell("exec >/dev/null 2>&1; sleep 1000 & echo $! >'" + file + "'")
		s.keep = true
		for range 100 {
			w.start(s)
			r := w.result()
			text, _ := os.ReadFile(file)
			child, err := strconv.Atoi(string(bytes.TrimSpace(text)))
			if err != nil || r.Exit != 0 {
				t.Fatal(r, err)
			}
			score, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", child))
			_ = syscall.Kill(child, syscall.SIGKILL)
			if string(score) != taskScore() {
				t.Fatalf("score = %q, %v; want %q", score, err, taskScore())
			}
		}
	})
}

func TestAResultSaysWhenMemoryWasTheCause(t *testing.T) {
	const rose, same = -1, 1 << 30 // the runner's count of kills at the start
	for _, c := range []struct {
		state        confine.OOMState
		before       int
		exit         int32
		cause, noted bool
	}{
		{confine.OOMMachine, same, 2, true, true},
		{confine.OOMMachine, same, 0, false, true},
		{confine.OOMNone, rose, 137, false, false},
		{confine.OOMUnknown, rose, 137, true, true},
		{confine.OOMUnknown, rose, 2, false, true},
		{confine.OOMUnknown, same, 137, false, false},
	} {
		a := &attempt{surroundings: &surroundings{}, spool: spool.New(t.TempDir(), &wire.RunnerExec{}), oomKillsBefore: c.before}
		r := &wire.Result{Exit: c.exit}
		a.blameMemory(r, c.state)
		if _, err := a.spool.End(); err != nil || r.MemoryExhausted != c.cause || bytes.Contains(r.StderrTail, []byte("memory")) != c.noted {
			t.Errorf("%+v: %v, %v", c, r, err)
		}
	}
}

func TestTheMachinesCountOfKillsProvesNothing(t *testing.T) {
	a := &attempt{surroundings: &surroundings{}, spool: spool.New(t.TempDir(), &wire.RunnerExec{}), oomKillsBefore: -1}
	a.oom.dir, a.oom.file = "/proc", "vmstat"
	r := &wire.Result{Exit: 137}
	a.blameMemory(r, confine.OOMUnknown)
	if _, err := a.spool.End(); err != nil || r.MemoryExhausted || !bytes.Contains(r.StderrTail, []byte("perhaps")) {
		t.Error(r, err)
	}
}

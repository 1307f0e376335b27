package runnerd

import (
	"bytes"
	"path/filepath"
	"testing"

	"hb/core/wire"
)

func TestTheKernelKillsTasksFirst(t *testing.T) {
	w := newWorkshop(t)
	w.start(shell(`(until grep -qx 1000 /proc/self/oom_score_adj; do :; done) & wait; cat /proc/$$/oom_score_adj`))
	if r := w.result(); string(r.StdoutTail) != "1000\n" {
		t.Error(r)
	}
}

func TestAResultSaysWhenMemoryWasTheCause(t *testing.T) {
	const rose, same = -1, 1 << 30 // the machine's count of kills at the start
	for _, c := range []struct {
		state        oomState
		before       int
		exit         int32
		cause, noted bool
	}{
		{oomMachine, same, 2, true, true},
		{oomMachine, same, 0, false, true},
		{oomNone, rose, 137, false, false},
		{oomUnknown, rose, 137, true, true},
		{oomUnknown, rose, 2, false, true},
		{oomUnknown, same, 137, false, false},
	} {
		a := &attempt{surroundings: &surroundings{}, spool: newSpool(filepath.Join(t.TempDir(), "spool")), oomKillsBefore: c.before}
		r := &wire.Result{Exit: c.exit}
		a.blameMemory(r, c.state)
		if _, err := a.spool.end(); err != nil || r.MemoryExhausted != c.cause || bytes.Contains(r.StderrTail, []byte("memory")) != c.noted {
			t.Errorf("%+v: %v, %v", c, r, err)
		}
	}
}

package lifecycle

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
)

func TestAStoppingLeaderHandsOverBeforeItsGoodbye(t *testing.T) {
	f := newFixture(3, 1)
	f.part.Shutdown(false)
	f.part.Shutdown(true)
	f.Pass(500 * time.Millisecond)
	f.wantCalls(t, "hand over 2", "stop tasks false")
	if len(f.Committed) != 0 || f.stopped {
		t.Fatalf("while it leads: committed %v, stopped: %t", f.Committed, f.stopped)
	}
	f.Leader = 2
	f.commitSent()
	if m := f.member(1); m.State != directory.Down || m.Reason != ledger.Shutdown || !f.stopped {
		t.Errorf("%s by %s, stopped: %t", m.State, m.Reason, f.stopped)
	}
}

func TestARestartWaitsForTheDiskButNotForTasks(t *testing.T) {
	f := newFixture(3, 2)
	f.busy, f.DiskBusy = true, true
	f.part.Shutdown(true)
	f.commitSent()
	if f.stopped || f.member(1).Reason != ledger.Restart {
		t.Errorf("stopped: %t, reason %q", f.stopped, f.member(1).Reason)
	}
	f.DiskBusy = false
	f.Settle()
	if !f.stopped {
		t.Error("it waits for its tasks")
	}
}

// An only voter has no goodbye to wait for. Its next start would end a task that the journal lacks.
func TestARestartWaitsForTheJournalOfItsTasks(t *testing.T) {
	f := newFixture(1, 1)
	f.unsynced = true
	f.part.Shutdown(true)
	f.Settle()
	if f.stopped {
		t.Error("it has stopped before the sync")
	}
	f.unsynced = false
	f.Settle()
	if !f.stopped {
		t.Error("it still waits after the sync")
	}
}

func TestAShutdownEndsByItsDeadline(t *testing.T) {
	for _, test := range []struct {
		name    string
		members int
		leader  core.NodeID
		busy    bool
		want    time.Duration
	}{
		{"only voter", 1, 1, false, 0},
		{"no leader", 3, 0, false, 1500 * time.Millisecond},
		{"silent leader", 3, 2, false, 8 * time.Second},
		{"no successor takes over", 3, 1, false, 8 * time.Second},
		{"endless task", 1, 1, true, 35 * time.Second},
	} {
		f := newFixture(test.members, 1)
		f.Settle()
		f.Leader, f.busy = test.leader, test.busy
		began := f.Now
		f.part.Shutdown(false)
		for f.Settle(); !f.stopped && f.Now.Sub(began) < time.Minute; f.Settle() {
			f.Now = f.part.Next()
		}
		if got := f.Now.Sub(began); got != test.want {
			t.Errorf("%s: stopped after %v, want %v", test.name, got, test.want)
		}
	}
}

package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/grants"
)

func TestLargeGrantsAreRepeatedOnlyOnceALaterOneHasArrived(t *testing.T) {
	d := newDesk(t, 3)
	d.after(time.Second)
	spec := job()
	spec.Env = []string{"X=" + strings.Repeat("x", 5000)}
	d.place(1, spec)
	d.place(2, spec)
	d.place(3, spec)
	if got := shape(d.wait(2 * time.Second)); got != "grant 3 to 1;grant 3 to 1;" {
		t.Errorf("without an answer: got %q, want only the newest", got)
	}
	d.do(Held{Node: 1, Instance: 1, Fences: []core.Fence{d.fence(3)}})
	if got := shape(d.settle()); got != "grant 1 to 1;grant 2 to 1;" {
		t.Errorf("once the newest has arrived: got %q, want the others", got)
	}
}

// waitBehindBacklog is wait while the leader's queue to member 1 is slow.
func (d *desk) waitBehindBacklog(dt time.Duration) {
	for range dt / time.Second {
		d.do(Backlogged{Node: 1})
		d.wait(time.Second)
	}
}

func TestTheLeadersOwnBacklogExcusesOnlyAGrantThatHasNotArrived(t *testing.T) {
	for _, test := range []struct {
		name string
		held bool
		want time.Duration
	}{
		{"it waits in the queue", false, grants.BacklogExcuses + grants.AbandonAfter},
		{"the runner has it, and hangs", true, grants.AbandonAfter},
	} {
		d := stuck(t, job())
		if !test.held {
			d.heldBy(1, 1)
		}
		d.waitBehindBacklog(test.want - 2*time.Second)
		before := d.on(1)
		d.waitBehindBacklog(2 * time.Second)
		if after := d.on(1); before != 1 || after != 2 {
			t.Errorf("%s: the task is on member %d shortly before %v, and then on %d; want 1 and 2", test.name, before, test.want, after)
		}
	}
}

func TestARecallIsRepeatedIfItsRefusalIsLost(t *testing.T) {
	d := stuck(t, job())
	d.now = d.now.Add(grants.MaxSlotWait)
	d.do(Held{Node: 1, Instance: 1, Fences: []core.Fence{d.fence(1)}, Waiting: []core.Fence{d.fence(1)}})
	d.heldBy(1, 1)
	if got := shape(d.wait(time.Second)); got != "kill 1 on 1;" {
		t.Errorf("got %q, want the recall", got)
	}
}

func TestNothingIsProposedAgainWhileItMayWaitInTheLog(t *testing.T) {
	d := stuck(t, job())
	lag := grants.ProposeAgainAfter
	d.opt.LogLag = func() time.Duration { return lag }
	count := func(seconds int) (n int) {
		for range seconds {
			for _, f := range d.after(time.Second) {
				if _, is := f.(Propose); is {
					n++
				}
			}
		}
		return n
	}
	d.submit(2, job())
	d.do(Refused{Node: 1, Task: tid(1), Fence: d.fence(1)})
	if n := count(30); n != 0 {
		t.Errorf("while the log lags: %d proposals, want none", n)
	}
	lag = 0
	if n := count(1); n != 2 {
		t.Errorf("once it has caught up without them: %d proposals, want the assignment and the requeue", n)
	}
}

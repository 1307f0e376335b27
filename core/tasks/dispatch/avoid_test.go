package dispatch

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/wire"
)

// giveBack has the member that got task n give it back, as one without room for its files
// does.
func (d *desk) giveBack(n int) {
	d.Helper()
	d.do(Refused{Node: core.NodeID(d.on(n)), Task: tid(n), Fence: d.fence(n), Reason: "its files could not be copied to this member"})
	d.settle()
}

func TestATaskGoesToAllMembersBeforeItComesBackToOneThatCouldNotBeginIt(t *testing.T) {
	d := newDesk(t, 1, 8, 1, 1) // of which the second is by far the best
	s := job()
	s.Files = &wire.Blob{Id: make([]byte, 32), Size: 1}
	d.submit(1, s)
	d.settle()
	var order []uint64
	for range 8 {
		order = append(order, d.on(1))
		d.giveBack(1)
		for d.on(1) == 0 {
			d.after(time.Second)
			d.settle()
		}
	}
	for i, at := range order[:4] {
		for _, before := range order[:i] {
			if at == before {
				t.Fatalf("it went to %v", order)
			}
		}
		if order[i+4] != at {
			t.Fatalf("the second time round it went to %v", order)
		}
	}
	if order[0] != 2 {
		t.Errorf("first it went to %d", order[0])
	}
}

func TestWhoCouldNotBeginATaskGetsItWhereThereIsNobodyElse(t *testing.T) {
	d := newDesk(t, 1, 1)
	s := job()
	s.Files = &wire.Blob{Id: make([]byte, 32), Size: 1}
	d.submit(1, s)
	d.settle()
	first := d.on(1)
	d.apply(down(3-first, 1))
	d.giveBack(1)
	d.settle()
	if d.on(1) != first {
		t.Errorf("it is on %d", d.on(1))
	}
	d.submit(2, job()) // another task does not mind
	d.apply(up(3-first, 2))
	d.settle()
	if d.on(2) != 3-first {
		t.Errorf("the other is on %d", d.on(2))
	}
}

// fail lets the attempt of task n that is out fail.
func (d *desk) fail(n int) {
	d.Helper()
	d.apply(finish(n, d.fence(n), &wire.Result{Exit: 1}))
	d.settle()
}

// again lets time pass until task n is out again, and says where, and after how long.
func (d *desk) again(n int) (node uint64, after time.Duration) {
	d.Helper()
	from := d.now
	for d.on(n) == 0 {
		if d.now.Sub(from) > time.Minute {
			d.Fatalf("task %d has waited for %v", n, d.now.Sub(from))
		}
		d.after(100 * time.Millisecond)
		d.settle()
	}
	return d.on(n), d.now.Sub(from)
}

func retried() *wire.Spec {
	s := job()
	s.Retries = 20
	return s
}

func TestATaskThatFailedIsTriedOnAnotherMember(t *testing.T) {
	d := newDesk(t, 1, 8, 1) // of which the second is by far the best
	d.submit(1, retried())
	d.settle()
	var order []uint64
	for range 6 {
		order = append(order, d.on(1))
		d.fail(1)
		d.again(1)
	}
	if order[0] != 2 || order[1] == order[0] || order[2] == order[0] || order[2] == order[1] || !slices.Equal(order[:3], order[3:]) {
		t.Errorf("it went to %v", order)
	}
}

func TestATaskThatFailedRunsAgainWhereNobodyElseMay(t *testing.T) {
	for what, spec := range map[string]*wire.Spec{"--on": jobOn("web2"), "--where": jobOn("", "parity=even")} {
		d := newDesk(t, 1, 1, 1)
		spec.Retries = 1
		d.submit(1, spec)
		d.settle()
		d.fail(1)
		if at, after := d.again(1); at != 2 || after > RetryFirst {
			t.Errorf("%s: it is on %d after %v", what, at, after)
		}
	}
}

// failedOnOne is a cluster of two in which web2 is taken by another job's task that takes so many seconds
// (0: nobody knows), and task 1 has just failed on web1.
func failedOnOne(t *testing.T, seconds float64) *desk {
	d := newDesk(t, 1, 1)
	long := jobOn("web2")
	long.Name, long.Weight = "other", seconds
	d.submit(2, long)
	d.settle()
	d.submit(1, retried())
	d.settle()
	d.fail(1)
	return d
}

func TestATaskThatFailedWaitsForAnotherMemberOnlySoLong(t *testing.T) {
	d := failedOnOne(t, 0)
	if at, after := d.again(1); at != 1 || after <= RetryFirst || after > RetryFirst+place.ElsewhereWait {
		t.Errorf("it is on %d after %v", at, after)
	}
	d = failedOnOne(t, 3600)
	if at, after := d.again(1); at != 1 || after > RetryFirst {
		t.Errorf("web2 is taken for an hour, and it is on %d after %v", at, after)
	}
}

func TestARetryIsKeptFromAHeldMemberAMinuteForEachOtherFailure(t *testing.T) {
	for others, want := range map[int]time.Duration{0: 0, 1: time.Minute, 3: 3 * time.Minute, 12: 10 * time.Minute} {
		d := newDesk(t, 16, 1)
		d.place(2, jobOn("web2"))
		d.place(1, retried())
		for n := range others {
			d.place(10+n, job())
		}
		for n := range others {
			d.fail(10 + n)
		}
		d.fail(1)
		from := d.now
		for d.on(1) == 0 && d.now.Sub(from) < time.Hour {
			d.after(time.Second)
			d.settle()
		}
		if after := d.now.Sub(from); d.on(1) != 1 || after < want || after > want+10*time.Second {
			t.Errorf("%d other failures: it is on %d after %v, want %v", others, d.on(1), after, want)
		}
	}
}

func TestATaskThatAloneHasFailedResumesWhileItsJobFillsTheOthers(t *testing.T) {
	for name, change := range map[string]func(*wire.Spec){
		"single tasks": func(*wire.Spec) {},
		"an array":     func(s *wire.Spec) { s.Array = 3 },
		"keys":         func(s *wire.Spec) { s.Array, s.AtMost = 3, []*wire.Amount{{Name: "licence", Amount: 3}} },
	} {
		d := newCurrentDesk(t, 1, 1, 1)
		s := retried()
		change(s)
		d.place(1, s)
		if s.Array == 0 {
			d.place(2, s)
			d.place(3, s)
		}
		for range 3 {
			d.after(time.Hour)
			d.settle()
			open := d.state.OpenOn(3)
			if len(open) != 1 {
				t.Fatalf("%s: web3 has %v", name, open)
			}
			d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{
				Task: open[0].Id, Fence: ledger.OpenAttempt(open[0]).Fence, Result: &wire.Result{Exit: 1},
			}}})
			for range 15 {
				d.settle()
				d.after(time.Second)
			}
			if len(d.state.OpenOn(3)) != 1 {
				t.Fatalf("%s: web3 is idle 15 s after the failure", name)
			}
		}
	}
}

func TestATaskThatAvoidsAMemberKeepsNoOtherFromIt(t *testing.T) {
	d := failedOnOne(t, 0)
	d.after(RetryFirst)
	d.settle()
	d.submit(3, job())
	if d.settle(); d.on(1) != 0 || d.on(3) != 1 {
		t.Errorf("the one that failed is on %d, the other on %d", d.on(1), d.on(3))
	}
}

func TestACommandThatCannotStartSaysHowLongItWaits(t *testing.T) {
	d := newDesk(t, 1, 1)
	for id := range uint64(2) {
		c := up(id+1, 1)
		c.GetMemberUp().Rows[0].Features = uint32(core.FeaturesNow)
		d.apply(c)
	}
	d.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	d.submit(2, jobOn("web2"))
	d.settle()
	d.submit(1, job())
	d.settle()
	d.apply(finish(1, d.fence(1), &wire.Result{Exit: 127, Error: "not found", Unstarted: true}))
	d.settle()
	const want = "it could not start on web1: not found; it waits up to 10m for another member"
	if got := d.Explain(d.now, job(), tid(1)).Waits; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the suffix %q", got, want)
	}
	for range 590 {
		d.after(time.Second)
		d.settle()
	}
	if at, after := d.again(1); at != 1 || after < 9*time.Second || after > 15*time.Second {
		t.Errorf("it is on %d after 9m50s and %v", at, after)
	}
}

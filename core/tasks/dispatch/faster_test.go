package dispatch

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/grants"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// named is a job of this name.
func named(name string) *wire.Spec { return &wire.Spec{Name: name, Argv: []string{name}} }

// weighted is a job that is said to take so long.
func weighted(seconds float64) *wire.Spec {
	s := named("weighted")
	s.Weight = seconds
	return s
}

// took is a result after so long.
func took(d time.Duration) *wire.Result {
	return &wire.Result{StartedNanos: int64(time.Hour), EndedNanos: int64(time.Hour + d)}
}

// teach lets a job of a name take so long on a member, some times.
func (d *desk) teach(first, times int, name, on string, long time.Duration) {
	d.Helper()
	for n := first; n < first+times; n++ {
		s := named(name)
		s.On = on
		d.submit(n, s)
		d.settle()
		d.apply(finish(n, d.fence(n), took(long)))
		d.settle()
	}
}

func TestAnotherLeaderLearnsTheSameFromTheLedger(t *testing.T) {
	d := newDesk(t, 1, 1)
	d.teach(1, 9, "a", "web1", time.Second)
	d.teach(20, 9, "a", "web2", 4*time.Second)
	before := [...]float64{d.fleet.Host(1).Speed.Slowness(), d.fleet.Host(2).Speed.Slowness(), d.Explain(d.now, named("a"), core.TaskID{}).Demand.Seconds()}
	d.do(Deposed{})
	d.do(Led{})
	after := [...]float64{d.fleet.Host(1).Speed.Slowness(), d.fleet.Host(2).Speed.Slowness(), d.Explain(d.now, named("a"), core.TaskID{}).Demand.Seconds()}
	if before != after || before[1] < 2.5*before[0] {
		t.Fatalf("it knew %v and knows %v", before, after)
	}
}

func TestASlowMemberIsFoundAndSpared(t *testing.T) {
	d := newDesk(t, 4, 4)
	d.teach(1, 9, "a", "web1", time.Second)
	d.teach(20, 9, "a", "web2", 10*time.Second)
	for n := 100; n < 104; n++ {
		d.submit(n, named("a"))
		d.settle()
		if d.on(n) != 1 {
			t.Fatalf("task %d is on the slow member", n)
		}
	}
	d.submit(104, named("a"))
	if d.settle(); d.on(104) != 0 {
		t.Fatalf("it did not wait for the fast member, but went to %d", d.on(104))
	}
}

func TestABusyFastMemberMayWinOverAnIdleSlowOne(t *testing.T) {
	d := newDesk(t, 1, 1)
	d.teach(1, 9, "a", "web1", time.Second)
	d.teach(20, 9, "a", "web2", 10*time.Second)
	d.submit(50, named("a"))
	d.settle()
	d.submit(51, named("a"))
	d.settle()
	if d.on(50) != 1 || d.on(51) != 0 {
		t.Fatalf("they are on %d and %d", d.on(50), d.on(51))
	}
	// Bound to nobody: when the fast one proves slow, the idle one gets it.
	for range 10 {
		if d.after(time.Second); len(d.seen) > 0 {
			d.settle()
		}
	}
	if d.on(51) != 2 {
		t.Fatal("it still waits for a member that has not come free in ten seconds")
	}
}

func TestWhileOneWaitsForTheFastTheNextGoesToTheSlow(t *testing.T) {
	d := newDesk(t, 1, 1)
	d.teach(1, 9, "a", "web1", time.Second)
	d.teach(20, 9, "a", "web2", 3*time.Second)
	for n := 50; n < 60; n++ { // ten equal tasks, speeds 3 and 1
		d.submit(n, weighted(10))
		d.settle()
	}
	if len(d.state.OpenOn(1)) != 1 || len(d.state.OpenOn(2)) != 1 {
		t.Fatalf("%d and %d are out", len(d.state.OpenOn(1)), len(d.state.OpenOn(2)))
	}
}

func TestPriorityGoesFirstAndAgeOverridesIt(t *testing.T) {
	for _, c := range []struct {
		after time.Duration
		first int
	}{{time.Minute, 2}, {task.PriorityWorth + time.Minute, 1}} {
		d := newDesk(t, 1)
		d.submit(9, job())
		d.settle()
		d.submit(1, job())
		d.now = d.now.Add(c.after)
		s := job()
		s.Priority = 1
		d.submit(2, s)
		low := job()
		low.Priority = -1
		d.submit(3, low)
		for _, n := range []int{c.first, 3 - c.first, 3} {
			d.apply(finish([]int{9, 1, 2, 3}[d.running()], d.fence([]int{9, 1, 2, 3}[d.running()]), &wire.Result{}))
			d.settle()
			if d.on(n) != 1 {
				t.Fatalf("submitted %v later: task %d is not next", c.after, n)
			}
		}
	}
}

// running is which of 9, 1, 2, 3 is out.
func (d *desk) running() int {
	for i, n := range []int{9, 1, 2, 3} {
		if t, ok := d.state.Task(tid(n)); ok && ledger.OpenAttempt(t) != nil {
			return i
		}
	}
	return 0
}

func TestLongTasksGoFirst(t *testing.T) {
	d := newDesk(t, 1)
	d.submit(9, job())
	d.settle()
	for n, w := range []float64{1, 30, 5} {
		d.submit(n+1, weighted(w))
	}
	for _, n := range []int{2, 3, 1} {
		out := d.state.OpenOn(1)[0]
		d.apply(finish(number(out.Id), core.Fence(ledger.OpenAttempt(out).Fence), &wire.Result{}))
		d.settle()
		if d.on(n) != 1 {
			t.Fatalf("task %d is not next", n)
		}
	}
}

func TestPreferIdleGoesWhereTheStressIsLeast(t *testing.T) {
	d := newDesk(t, 9, 1, 9)
	for n, stress := range []uint16{700, 100, 900} {
		d.do(Heard{Node: core.NodeID(n + 1), Load: core.Load{Slots: 4, Stress: stress}, Known: true})
	}
	s := job()
	s.Prefer = ledger.PreferIdle
	d.submit(1, s)
	if d.settle(); d.on(1) != 2 {
		t.Fatalf("it is on %d", d.on(1))
	}
}

func TestADrainedMemberTakesOnlyWhatNamesIt(t *testing.T) {
	d := newDesk(t, 4, 4)
	d.apply(drain(1, true, false))
	for n, c := range []struct {
		spec *wire.Spec
		want uint64
	}{{job(), 2}, {job(), 2}, {jobOn("web1"), 1}, {jobOn("@leader"), 0}, {jobOn("", "parity=odd"), 0}} {
		d.submit(n+1, c.spec)
		if d.settle(); d.on(n+1) != c.want {
			t.Errorf("%v is on %d, not %d", c.spec, d.on(n+1), c.want)
		}
	}
	d.apply(drain(1, false, false))
	d.settle()
	if d.on(4) != 1 || d.on(5) != 1 {
		t.Errorf("after the drain they are on %d and %d", d.on(4), d.on(5))
	}
}

func TestADrainMayEndWhatRuns(t *testing.T) {
	d := newDesk(t, 4)
	d.submit(1, job())
	d.settle()
	d.do(Held{Node: 1, Instance: 1, Fences: []core.Fence{d.fence(1)}})
	d.apply(drain(1, true, true))
	d.want("kill 1 on 1;")
	d.after(grants.Resend)
	d.want("kill 1 on 1;")
}

func drain(id uint64, on, evict bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: id, On: on, Evict: evict}}}
}

func TestAGuessLeavesNoSlotEmpty(t *testing.T) {
	shell := func(line string) *wire.Spec { return &wire.Spec{Name: "sh", Argv: []string{"sh", "-c", line}} }
	for _, spec := range []*wire.Spec{named("other"), weighted(10), shell("another line")} {
		d := newDesk(t, 1, 1)
		d.do(Heard{Node: 2, Known: true, Load: core.Load{Slots: 1, BusyPermille: 990, Slowdown: 60000}})
		d.teach(1, 9, "sh", "web1", time.Second)
		d.teach(20, 9, "sh", "web2", 10*time.Second)
		d.apply(submit(50, spec), submit(51, spec))
		if d.settle(); d.on(50) != 1 || d.on(51) != 2 {
			t.Errorf("%v: the tasks are on %d and %d", spec, d.on(50), d.on(51))
		}
	}
}

func TestEvidenceOfSlownessIsCheckedAgain(t *testing.T) {
	d := newDesk(t, 1, 1)
	d.teach(20, 9, "a", "web2", 10*time.Second)
	d.after(100 * time.Second)
	d.teach(1, 9, "a", "web1", time.Second)
	d.apply(submit(50, named("a")), submit(51, named("a")))
	if d.settle(); d.on(50) != 1 || d.on(51) != 2 {
		t.Errorf("the tasks are on %d and %d", d.on(50), d.on(51))
	}
}

func TestTasksThatWaitDoNotMakeABusyMemberLookFast(t *testing.T) {
	d := newDesk(t, 2, 2)
	d.hear(2, 2, 900)
	for n := range 20 {
		d.teach(1+n, 1, "download", []string{"web1", "web2"}[n%2], time.Second)
	}
	for range 10 {
		if e := d.Explain(d.now, named("make"), core.TaskID{}); e.Choice != 1 {
			t.Fatalf("%+v", e)
		}
	}
}

// TestATaskOfUnknownLengthWaitsForAFastMember has two like tasks of which no run has ended, with
// enough else to do for the slow member.
func TestATaskOfUnknownLengthWaitsForAFastMember(t *testing.T) {
	d := newDesk(t, 1, 1)
	d.teach(1, 9, "short", "web1", 5*time.Second)
	d.teach(20, 9, "short", "web2", 12*time.Second)
	first := named("unknown")
	first.On = "web1"
	d.submit(50, first)
	d.settle()
	d.apply(drain(2, true, false))
	d.now = d.now.Add(6 * time.Second)
	d.submit(51, named("unknown"))
	for n := 60; n < 70; n++ {
		d.submit(n, named("short"))
	}
	d.apply(drain(2, false, false))
	d.settle()
	if open := d.state.OpenOn(2); d.on(51) != 0 || len(open) != 1 || open[0].Spec.Name != "short" {
		t.Errorf("the unknown one is on member %d, and %v on the slow one", d.on(51), open)
	}
}

// However long one of the fast members is busy, the other will soon be free.
func TestALoneLongTaskWaitsForAFastMember(t *testing.T) {
	d := newDesk(t, 1, 1, 1)
	d.teach(1, 9, "a", "web1", 4*time.Second)
	d.teach(20, 9, "a", "web2", 4*time.Second)
	d.teach(40, 9, "a", "web3", 10*time.Second)
	for n, on := range []string{"web1", "web2"} {
		runs := weighted([]float64{320, 1}[n])
		runs.On = on
		d.submit(60+n, runs)
		d.settle()
	}
	d.submit(70, named("a"))
	if d.settle(); d.on(70) != 0 {
		t.Fatalf("it is on member %d", d.on(70))
	}
	d.apply(finish(61, d.fence(61), took(time.Second)))
	if d.settle(); d.on(70) != 2 {
		t.Errorf("in the end it is on member %d", d.on(70))
	}
}

func TestTasksThatWaitForAFastMemberHideNoOtherJob(t *testing.T) {
	d := newDesk(t, 16, 1)
	for n := range 8 {
		s := weighted(1)
		s.On = d.fleet.Hosts()[n%2].Name
		d.place(1+n, s)
		d.endWith(1+n, took(time.Duration(1+n%2*19)*time.Second))
	}
	for n := range 16 + lookahead {
		d.place(10+n, weighted(1))
	}
	if len(d.state.OpenOn(2)) > 0 {
		t.Fatal("they do not wait")
	}
	other := weighted(1)
	other.Name = "other"
	d.place(99, other)
	if at, after := d.again(99); at != 2 || after > 2*lookAgain {
		t.Errorf("it is on %d after %v", at, after)
	}
}

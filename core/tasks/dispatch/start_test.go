package dispatch

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/grants"
	"hb/core/wire"
)

// stuck returns a desk on which member 1 holds task 1 and has not started it.
func stuck(t *testing.T, spec *wire.Spec) *desk {
	d := newDesk(t, 1, 0)
	d.checkStarts(func(core.Fence) bool { return false })
	for id := range uint64(2) {
		c := up(id+1, 1)
		c.GetMemberUp().Rows[0].Features = uint32(core.FeaturesNow)
		d.apply(c)
	}
	d.apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}})
	d.submit(1, spec)
	d.settle()
	d.heldBy(1, 1, d.fence(1))
	d.hear(2, 1, 0)
	return d
}

// wait lets seconds pass, applies what is proposed, and returns the other effects.
// A member that misses a start is impaired, as core/links/health has it.
func (d *desk) wait(dt time.Duration) (all []Effect) {
	for range dt / time.Second {
		d.after(time.Second)
		all = append(all, d.settle()...)
		if slices.Contains(all, Effect(Start{Node: 1})) {
			d.do(Impaired{Node: 1, Why: "does not start its tasks"})
		}
	}
	return all
}

func TestATaskThatDoesNotStartIsAskedBackAndThenTaken(t *testing.T) {
	d := stuck(t, job())
	if got := d.wait(grants.StartLimit - time.Second); len(got) > 0 {
		t.Fatalf("too soon: %v", got)
	}
	if got := d.wait(time.Second); shape(got) != "kill 1 on 1;" || !slices.Contains(got, Effect(Start{Node: 1})) {
		t.Fatalf("at the limit: %v", got)
	}
	if d.wait(grants.AbandonAfter - grants.StartLimit); d.on(1) != 2 {
		t.Fatalf("the task is on %d", d.on(1))
	}
}

func TestTheWaitForAStartCountsFromTheMembersReturn(t *testing.T) {
	d := stuck(t, job())
	d.do(Lost{Node: 1})
	d.wait(4 * time.Second)
	d.hear(1, 1, 0)
	if got := d.wait(4 * time.Second); len(got) > 0 {
		t.Fatalf("4s after its return: %v, want nothing", got)
	}
	if got := shape(d.wait(time.Second)); got != "kill 1 on 1;" {
		t.Fatalf("5s after its return: %q, want the task asked back", got)
	}
}

func TestAMemberThatStaysSuspectedLosesAnUnstartedTask(t *testing.T) {
	d := stuck(t, job())
	d.do(Lost{Node: 1})
	d.wait(40 * time.Second)
	if got := d.on(1); got != 2 {
		t.Fatalf("the task is on member %d, want 2", got)
	}
}

func TestATaskThatRunsOnceMovesOnlyAfterARefusal(t *testing.T) {
	once := job()
	once.Once = true
	d := stuck(t, once)
	d.wait(grants.AbandonAfter + time.Second)
	d.do(Refused{Node: 1, Task: tid(1), Fence: d.fence(1)})
	if d.settle(); d.on(1) != 2 {
		t.Errorf("after the refusal it is on %d", d.on(1))
	}
	d = stuck(t, once)
	if d.wait(grants.AbandonOnceAfter); d.task(1).Status != ledger.Unknown || len(d.task(1).Attempts) != 1 {
		t.Errorf("without a refusal it is %v", d.task(1))
	}
}

func TestATaskThatRunsOrFetchesIsLeftAlone(t *testing.T) {
	d := stuck(t, job())
	d.do(Held{Node: 1, Instance: 1, Fences: []core.Fence{d.fence(1)}, Begun: map[core.Fence]int64{d.fence(1): 0}})
	if got := d.wait(time.Minute); len(got) > 0 {
		t.Errorf("of one that runs: %v", got)
	}
	files := job()
	files.Files = &wire.Blob{Id: make([]byte, 32), Size: 1}
	d = stuck(t, files)
	if got := d.wait(time.Minute); len(got) > 0 {
		t.Errorf("of one that fetches: %v", got)
	}
	d.hear(1, 0, 0)
	if d.wait(grants.AbandonAfter); d.on(1) != 2 {
		t.Errorf("when its member offers no slots it is on %d", d.on(1))
	}
}

func TestAGrantIsNotRepeatedWhileItsEndWaitsForTheLog(t *testing.T) {
	d := stuck(t, job())
	finishing := true
	d.checkStarts(func(core.Fence) bool { return finishing })
	d.do(Held{Node: 1, Instance: 1, Ended: []core.Fence{d.fence(1)}})
	if got := d.wait(time.Minute); len(got) > 0 {
		t.Fatalf("got %v, want nothing", got)
	}
	finishing = false // the log has dropped the entry
	if got := d.wait(time.Second); len(got) != 1 {
		t.Errorf("got %v, want the grant", got)
	}
}

func TestATaskWhoseGrantsAreSlowStartsInTheEnd(t *testing.T) {
	spec := job()
	spec.On = "web1"
	d := stuck(t, spec)
	const delay = 25 * time.Second
	for range 10 {
		attempts := len(d.task(1).Attempts)
		d.do(Impaired{Node: 1})
		granted := d.on(1) == 1
		d.wait(delay)
		if granted && d.on(1) == 1 && len(d.task(1).Attempts) == attempts {
			return
		}
		d.do(Impaired{Node: 1})
		d.settle()
	}
	t.Errorf("no grant stays open for %v: %v", delay, d.task(1))
}

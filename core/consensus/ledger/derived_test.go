package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func parkUnder(id core.TaskID, spec *wire.Spec) *wire.Command {
	return bySam(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}})
}

// A rehearsal tells sam the ID of the run, which is more than a client can know.
func TestARunStartsAlthoughItsIDsAreTaken(t *testing.T) {
	job := ofRoot("job", "root")
	job.Array, job.OnFailure = 2, "page"
	play := func(taken core.TaskID) core.TaskID {
		b := chained(t)
		b.yes(byRoot(setSchedule(schedule("job", job), false)))
		b.yes(parkUnder(taken, spec("parked")))
		run := b.fireNext("job")
		b.wantCounts("job", 1, 0)
		return core.TaskID(run.Id)
	}
	foreseen := play(tid(1))
	for _, taken := range []core.TaskID{foreseen, ElementID(foreseen, 2), FollowUpID(foreseen)} {
		if got := play(taken); got == foreseen {
			t.Errorf("the run has the ID %v, although %v is taken", got, taken)
		}
	}
}

func TestNobodyTakesTheLaterIDsOfAnOpenTask(t *testing.T) {
	b := chained(t)
	hooked, everywhere, array := ofRoot("x", ""), ofRoot("x", ""), spec("x")
	hooked.OnFailure = "page"
	everywhere.All, everywhere.AtNanos = true, b.now+1e15
	array.Array = 3
	b.yes(byRoot(submit(1, hooked)))
	b.no(core.CodeBadInput, parkUnder(ElementID(FollowUpID(tid(1)), 2), array))
	b.yes(byRoot(submit(2, everywhere)))
	b.no(core.CodeBadInput, parkUnder(ElementID(tid(2), 50), spec("x")))
}

func TestARunNeedsTheIDsOfTheMachinesThatItWaitsFor(t *testing.T) {
	for level, isRefused := range map[core.Features]bool{core.FeaturesAwaitedIDs - 1: false, core.FeaturesAwaitedIDs: true} {
		b := newBook(t)
		b.yes(upAt(1, "web1", uint32(level)))
		b.yes(upAt(2, "web2", uint32(level)))
		b.yes(raise(uint32(level)))
		everywhere := ofRoot("job", "root")
		everywhere.All = true
		everywhere.Once = true
		b.yes(byRoot(setSchedule(schedule("job", everywhere), false)))
		b.yes(down(Restart, 2, 1))
		run := tid(1)
		b.yes(parkUnder(ElementID(run, 2), spec("parked")))
		o := b.do(byRoot(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "job", Task: run[:]}}}))[0]
		parked, _ := b.Task(ElementID(run, 2))
		if isSpared := parked.GetSpec().GetName() == "parked"; (o.Verdict != nil) != isRefused || isSpared != isRefused {
			t.Errorf("level %d: got the verdict %v and %v, want refused = %v", level, o.Verdict, parked, isRefused)
		}
	}
}

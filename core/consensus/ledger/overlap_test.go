package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func queued(parallel uint32) *wire.Schedule {
	sc := schedule("s", array(3, parallel))
	sc.Overlap = OverlapQueue
	return sc
}

// fireAs starts a run of schedule s under tid(n).
func (b *book) fireAs(n byte) { b.yes(fireByHand("s", n)) }

func grant(task byte, element uint32) *wire.Command {
	return assignTo(ElementID(tid(task), element), 1, 1, 1)
}

func TestQueuedRunsFollowEachOtherAndEachHasItsElementsSideBySide(t *testing.T) {
	b := chained(t)
	b.scheduled(queued(2))
	b.fireAs(10)
	b.fireAs(20)
	b.fireAs(30)
	b.yes(cancel(20))
	first, second := b.yes(grant(10, 1)), b.yes(grant(10, 2))
	b.no(core.CodeBusy, grant(10, 3))
	for _, o := range []Outcome{first, second} {
		b.yes(finishOf(core.TaskID(o.Task.Id), o.Fence, exit(0)))
		b.reload()
		b.no(core.CodeBusy, grant(30, 1))
	}
	b.run(10, 3, 1, exit(0))
	b.yes(grant(30, 1))
	b.yes(grant(30, 2))
}

func TestQueuedRunsHaveOneElementAtATimeWithoutParallelOrBelowItsLevel(t *testing.T) {
	for parallel, level := range map[uint32]core.Features{0: core.FeaturesNow, 2: core.FeaturesParallelRuns - 1} {
		b := bookAt(t, level)
		b.scheduled(queued(parallel))
		b.fireAs(10)
		b.yes(grant(10, 1))
		b.no(core.CodeBusy, grant(10, 2))
	}
}

func TestQueuedRunsStayApartWhenTheirScheduleIsEdited(t *testing.T) {
	for before, after := range map[uint32]uint32{0: 3, 3: 0} {
		b := chained(t)
		b.scheduled(queued(before))
		b.fireAs(10)
		b.yes(grant(10, 1))
		b.yes(setSchedule(queued(after), true))
		b.fireAs(20)
		b.no(core.CodeBusy, grant(20, 1))
	}
}

func TestAQueuedRunDoesNotStartBetweenTwoElementsOfTheOneBefore(t *testing.T) {
	ownKey := queued(3)
	ownKey.Spec.Exclusive = "mine"
	for _, sc := range []*wire.Schedule{queued(0), queued(1), ownKey} {
		b := chained(t)
		b.scheduled(sc)
		b.fireAs(10)
		b.fireAs(20)
		for n := range uint32(3) {
			b.no(core.CodeBusy, grant(20, 1))
			b.run(10, n+1, 1, exit(0))
		}
		b.yes(grant(20, 1))
	}
}

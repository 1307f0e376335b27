package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func assignTask(t *wire.Task) *wire.Command {
	return &wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: t.Id, Attempt: NextAttempt(t), Node: 1, Instance: 1}}}
}

func jittered(overlap string) *wire.Schedule {
	sc := schedule("job", spec("x"))
	sc.Overlap, sc.JitterNanos = overlap, int64(MaxDelay)
	return sc
}

func TestARunByHandOvertakesDelayedRunsEvenInAPause(t *testing.T) {
	b := chained(t)
	b.scheduled(jittered(OverlapQueue))
	first, second := b.fireNext("job"), b.fireNext("job")
	b.yes(pauseSchedule("job", true))
	b.later(MaxDelay + time.Hour)
	b.runs(b.yes(fireByHand("job", 1)).Task, exit(0))
	b.no(core.CodeBusy, assignTask(first))
	b.yes(pauseSchedule("job", false))
	b.no(core.CodeBusy, assignTask(second))
	b.runs(first, exit(0))
	b.runs(second, exit(0))
}

func TestAnArrayWhoseJitterIsOverOutlastsAPauseAndARemoval(t *testing.T) {
	b := chained(t)
	sc := jittered(OverlapSkip)
	sc.Spec.Array = 2
	b.scheduled(sc)
	elements := b.Elements(core.TaskID(b.fireNext("job").Id))
	b.later(MaxDelay + time.Hour)
	b.yes(pauseSchedule("job", true))
	b.runs(elements[0], exit(0))
	b.yes(dropSchedule("job"))
	b.runs(elements[1], exit(0))
}

func TestElementsOneAtATimeWaitForARetry(t *testing.T) {
	b := chained(t)
	array := spec("x")
	array.Array, array.Parallel, array.Retries = 2, 1, 1
	b.yes(submit(1, array))
	b.runs(b.kid(1, 1), exit(1))
	b.no(core.CodeBusy, assignTask(b.kid(1, 2)))
	b.run(1, 1, 1, exit(0))
	b.runs(b.kid(1, 2), exit(0))
}

func TestARunThatLosesARetryToARemovalEndsAsFailed(t *testing.T) {
	b := chained(t)
	job := spec("x")
	job.Array, job.Retries = 2, 9 // with the default delay
	b.scheduled(schedule("job", job))
	b.onEvent("alert", "failed:job")
	run := b.yes(fireByHand("job", 1)).Task
	running := b.yes(assignTask(b.kid(1, 2)))
	for range 7 {
		b.run(1, 1, 1, exit(1))
	}
	b.yes(dropSchedule("job"))
	finish := &wire.Finish{Task: b.kid(1, 2).Id, Fence: uint64(running.Fence), Result: exit(0)}
	b.yes(&wire.Command{Body: &wire.Command_Finish{Finish: finish}})
	run, _ = b.Task(core.TaskID(run.Id))
	if run.Status != Failed || b.kid(1, 2).Status != Succeeded {
		t.Errorf("the run is %s, and the element that was running is %s", run.Status, b.kid(1, 2).Status)
	}
	b.wantCounts("alert", 1, 0)
}

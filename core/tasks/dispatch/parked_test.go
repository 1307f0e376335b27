package dispatch

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/queue"
	"hb/core/wire"
)

// Beyond maxJobs the runs share a lane, which is ordered by the time of their submission.
func TestQueuedRunsEndAlthoughTheClockWasSetBack(t *testing.T) {
	const runs = queue.MaxJobs + 4
	d := stocked(t, "cpus=8 mem=32G")
	sc := &wire.Schedule{Name: "s", Cron: "@daily", Overlap: ledger.OverlapQueue, CatchUp: ledger.CatchUpOnce, Spec: job()}
	sc.Spec.Array = 2
	d.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
	for n := range runs {
		d.ahead = time.Hour
		if n == runs-1 {
			d.ahead = 0
		}
		id := core.TaskID{0: byte(1 + n)}
		d.apply(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "s", Task: id[:]}}})
		d.settle()
	}
	ended := 0
	for len(d.state.OpenGrants()) > 0 {
		t := d.state.OpenGrants()[0]
		d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{
			Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Result: &wire.Result{},
		}}})
		d.settle()
		ended++
	}
	if ended != 2*runs {
		t.Errorf("%d elements have run, want %d", ended, 2*runs)
	}
}

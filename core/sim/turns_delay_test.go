package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// checkedRun returns a cluster of three, and a rolling run of work with a check after it.
func checkedRun(t *testing.T, args ...string) (*World, *wire.Spec) {
	w := New(Options{Seed: 1, Nodes: 3})
	t.Cleanup(w.Close)
	w.Start(3)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 3}, node.Condition{Kind: "voters", N: 3})
	return w, &wire.Spec{
		Name: Work, Argv: append([]string{Work}, args...),
		All: true, Parallel: 1, Turns: &wire.Turns{Check: []string{Work, "1ms"}},
	}
}

func TestADelayedRetryGoesBeforeTheCheckOfItsTurn(t *testing.T) {
	w, spec := checkedRun(t, "1ms", "exit=3")
	spec.Retries = 1
	spec.RetryDelayNanos = int64(time.Second)
	id := w.mintTask()
	answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: spec}))
	until(t, w, time.Minute, func() bool { return w.Task(id).GetStatus() == ledger.Failed })
	attempts := 0
	for _, element := range w.referee.ledger.Elements(id) {
		attempts += len(element.Attempts)
	}
	if attempts != 2 {
		t.Errorf("the run has had %d attempts, want two on one member", attempts)
	}
}

func TestJitterKeepsTheStepsOfATurnInOrder(t *testing.T) {
	w, spec := checkedRun(t, "1ms")
	sc := &wire.Schedule{Name: "update", Cron: "* * * * *", Overlap: "skip", CatchUp: "skip", JitterNanos: int64(5 * time.Second), Spec: spec}
	set := &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}
	w.insist(0, tasks.ChangeSchedule{Command: &wire.Command{Body: set}})
	for range 3 { // each run has other delays
		until(t, w, 2*time.Minute, func() bool { return w.referee.ledger.Open() > 0 })
		run := core.TaskID(w.referee.ledger.OpenTasks()[0].Id)
		until(t, w, time.Minute, func() bool { return w.Task(run).GetStatus() == ledger.Succeeded && w.referee.ledger.Open() == 0 })
	}
}

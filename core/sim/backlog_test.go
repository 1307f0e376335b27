package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestABacklogEndsWithinTheTimeOfItsWork(t *testing.T) {
	w := startCluster(t, 1, 3)
	w.crowd = newCrowd(w)
	spec := &wire.Spec{Name: "backlog", Argv: []string{Work, "20ms"}, Array: 200, Parallel: 1}
	made := answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: w.mintTask(), Spec: spec}))
	w.crowd.tasks = append(w.crowd.tasks, made.Task)
	if !w.awaitIdle(patience) {
		t.Fatalf("%d of %d elements have ended after %v: %v", w.referee.task(made.Task).Done, spec.Array, w.now, w.Err())
	}
}

func TestAnExecOnALostMemberExcusesOnlyTheTasksThatWaitForIt(t *testing.T) {
	w := startCluster(t, 1, 3)
	w.crowd = newCrowd(w)
	submit := func(spec *wire.Spec) core.TaskID {
		made := answer[tasks.Submitted](t, w, w.Ask(w.Leader(), tasks.Submit{Task: w.mintTask(), Spec: spec, Admin: true}))
		w.crowd.tasks = append(w.crowd.tasks, made.Task)
		return made.Task
	}
	exec := submit(execSpec("5s"))
	submit(&wire.Spec{Name: "next", Argv: []string{Work, "20ms"}, AfterEnded: [][]byte{exec[:]}})
	until(t, w, time.Second, func() bool { return len(w.referee.runs.runs) == 3 })
	w.PowerCut((w.Leader() + 1) % 3)
	until(t, w, time.Minute, w.onlyExecRemains)

	late := submit(&wire.Spec{Name: "late", Argv: []string{Work, "20ms"}, AtNanos: int64(epoch + w.now + 10*time.Minute)})
	if w.awaitIdle(patience) {
		t.Fatal("a task that ends ten minutes late has kept the deadline")
	}
	w.Ask(w.Leader(), tasks.Cancel{Task: late})
	if !w.awaitIdle(patience) {
		t.Fatalf("%d tasks are open after %v, want none: %v", w.referee.ledger.Open(), w.now, w.Err())
	}
}

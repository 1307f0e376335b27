package sim

import (
	"testing"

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

package sim

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A new leader must not grant a task to the instance of a member that a restart has ended.
func TestAQueuedOnceTaskRunsAfterARestart(t *testing.T) {
	w := startCluster(t, 1, 1)
	submit := func(once bool, lasts string) func() *wire.Task {
		id := w.mintTask()
		answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, lasts}, Once: once}}))
		pass(t, w, 100*time.Millisecond)
		return func() *wire.Task { return w.Task(id) }
	}
	for submit(false, "10s")().Status != ledger.Queued {
	}
	once := submit(true, "1ms")
	w.Kill(0)
	pass(t, w, time.Minute)
	w.Restart(0)
	until(t, w, time.Minute, func() bool { return ledger.IsFinal(once().Status) })
	if task := once(); task.Status != ledger.Succeeded {
		t.Errorf("the task is %s: %s", task.Status, task.Reason)
	}
}

package sim

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestARetryDelayOutlastsItsLeader(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3})
	t.Cleanup(w.Close)
	w.Start(3)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 3}, node.Condition{Kind: "voters", N: 3})
	id := w.mintTask()
	w.Ask(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "false", Argv: []string{"false"}, Retries: 1, RetryDelayNanos: int64(2 * time.Minute)}})
	record := func() *wire.Task {
		task, _ := w.referee.ledger.Task(id)
		return task
	}
	until(t, w, 10*time.Second, func() bool { return record().GetFailures() == 1 })
	pass(t, w, 30*time.Second)
	w.Kill(w.Leader())
	until(t, w, 3*time.Minute, func() bool { return record().Status == ledger.Failed })
	attempts := record().Attempts
	gap := time.Duration(attempts[len(attempts)-1].GrantedNanos - attempts[0].GrantedNanos)
	if gap < 2*time.Minute || gap > 2*time.Minute+5*time.Second {
		t.Errorf("the retry came after %v, want two minutes", gap)
	}
}

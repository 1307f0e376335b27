package sim

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestAMemberThatHungDoesNotStartACancelledTask(t *testing.T) {
	for _, once := range []bool{true, false} {
		w := startCluster(t, 871, 3)
		leader := w.Leader()
		hung := (leader + 1) % 3
		w.Pause(hung, 30*time.Second)
		id := w.mintTask()
		answer[tasks.Submitted](t, w, w.Ask(leader, tasks.Submit{Task: id, Spec: &wire.Spec{Name: Work, Argv: []string{Work, "60s"}, On: w.hosts[hung].name, Once: once}}))
		pass(t, w, 100*time.Millisecond)
		if ledger.OpenAttempt(w.Task(id)) == nil {
			t.Fatal("the task was not granted")
		}
		w.Partition([]int{hung}, []int{leader, (leader + 2) % 3})
		w.Ask(leader, tasks.Cancel{Task: id})
		ends(t, w, 25*time.Second, ledger.Cancelled, id)
		for range 400 {
			pass(t, w, 100*time.Millisecond)
			if len(w.hosts[hung].children.byFence) > 0 {
				t.Fatalf("once=%t: the cancelled task runs", once)
			}
		}
	}
}

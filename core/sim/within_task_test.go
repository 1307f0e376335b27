package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/lifecycle"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// startTaskOn starts a task on a host, and returns its ID and its fence.
func startTaskOn(t *testing.T, w *World, host int, lasts string) (core.TaskID, core.Fence) {
	t.Helper()
	id := w.mintTask()
	spec := &wire.Spec{Name: "job", Argv: []string{Work, lasts}, On: w.hosts[host].name, Once: true}
	answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: spec}))
	pass(t, w, time.Second)
	return id, core.Fence(ledger.OpenAttempt(w.Task(id)).Fence)
}

func TestALeaveFromATaskWaitsOnlyForOtherTasks(t *testing.T) {
	for _, stops := range []bool{false, true} {
		w := startCluster(t, 1, 3)
		host := w.Leader()
		caller, fence := startTaskOn(t, w, host, "40s")
		other, _ := startTaskOn(t, w, host, "5s")
		member := core.NodeID(w.Task(caller).Attempts[0].Node)
		w.hosts[host].asked = true
		call := w.Ask(host, lifecycle.Leave{Caller: fence})
		until(t, w, 20*time.Second, func() bool { return call.Done })
		if call.Fault() != nil || w.Task(other).Status != ledger.Succeeded {
			t.Fatalf("the leave returned %v while the other task was %s; want nil, after its success", call.Fault(), w.Task(other).Status)
		}
		if stops {
			w.Shutdown(host)
		}
		until(t, w, time.Minute, func() bool {
			m, _ := w.referee.ledger.Directory().Member(member)
			return m.GetState() == directory.Left
		})
		if got := w.Task(caller).Status; !stops && got != ledger.Succeeded {
			t.Errorf("the calling task is %s, want succeeded", got)
		}
	}
}

func TestTwoTasksThatDrainTheirMemberDoNotBlockEachOther(t *testing.T) {
	w := startCluster(t, 1, 3)
	id, first := startTaskOn(t, w, 1, "1h")
	_, second := startTaskOn(t, w, 1, "1h")
	drain := lifecycle.Drain{Node: core.NodeID(w.Task(id).Attempts[0].Node), On: true, Wait: true, KillAfter: -1, Caller: first}
	one := w.Ask(1, drain)
	pass(t, w, 5*time.Second)
	if one.Done {
		t.Fatalf("the drain returned %v, want it to wait for the other task", one.Fault())
	}
	drain.Caller = second
	two := w.Ask(1, drain)
	until(t, w, 5*time.Second, func() bool { return one.Done || two.Done })
}

func TestATaskWhoseResultsNeedCopiesCannotMakeItsMemberLeave(t *testing.T) {
	w := startCluster(t, 1, 3)
	id := w.mintTask()
	spec := &wire.Spec{Name: "job", Argv: []string{Work, "40s"}, On: w.hosts[1].name, Once: true, Replicate: true}
	answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: spec}))
	pass(t, w, time.Second)
	call := w.Ask(1, lifecycle.Leave{Caller: core.Fence(ledger.OpenAttempt(w.Task(id)).Fence)})
	until(t, w, 20*time.Second, func() bool { return call.Done })
	if f := call.Fault(); f == nil || f.Code != core.CodeNo {
		t.Errorf("the leave returned %v, want a refusal", f)
	}
}

package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A pool is a cluster of three members and the workers 3 and 4.
type pool struct {
	*World
	t *testing.T
}

func startPool(t *testing.T) pool {
	p := pool{newPool(Options{Seed: 1}, 2), t}
	t.Cleanup(p.Close)
	p.pass(3 * time.Second)
	return p
}

func (p pool) pass(d time.Duration) {
	p.t.Helper()
	if err := p.For(d); err != nil {
		p.t.Fatal(err)
	}
}

// start submits a task for the first worker, and waits until it runs.
func (p pool) start(spec *wire.Spec) core.TaskID {
	p.t.Helper()
	id := p.mintTask()
	spec.Name, spec.Pool, spec.On = "job", honestPool, "n4"
	p.insist(p.Leader(), tasks.Submit{Task: id, Spec: spec})
	p.pass(time.Second)
	return id
}

func (p pool) wantOneAttempt(id core.TaskID) {
	p.t.Helper()
	if err := p.Until(func() bool { return ledger.IsFinal(p.Task(id).GetStatus()) }, 2*time.Minute); err != nil {
		p.t.Fatal(err)
	}
	if task := p.Task(id); task.Status != ledger.Succeeded || len(task.Attempts) != 1 {
		p.t.Errorf("want one successful attempt: %v", task)
	}
}

func (p pool) state(host int) string {
	m, _ := p.referee.ledger.Directory().Member(p.hosts[host].workerID())
	return m.GetState()
}

func TestWorkersKeepTasksAndLeases(t *testing.T) {
	for name, fault := range map[string]func(pool){
		"the leader is killed":   func(p pool) { p.Kill(p.Leader()) },
		"the leader loses power": func(p pool) { p.PowerCut(p.Leader()) },
		"the leader freezes":     func(p pool) { p.Pause(p.Leader(), 20*time.Second) },
		"the leader hands over":  func(p pool) { p.insist(0, lifecycle.TransferLeader{}) },
		"the worker restarts":    func(p pool) { p.ShutdownToRestart(3); p.pass(time.Second); p.Restart(3) },
		"the worker crashes":     func(p pool) { p.Kill(3); p.pass(2 * time.Second); p.Restart(3) },
	} {
		t.Run(name, func(t *testing.T) {
			p := startPool(t)
			plain, leased := p.start(&wire.Spec{Argv: []string{Work, "40s"}}), p.start(&wire.Spec{Argv: []string{Work, "40s"}, Exclusive: "k"})
			fault(p)
			p.wantOneAttempt(plain)
			p.wantOneAttempt(leased)
		})
	}
}

func TestAWorkerHasTimeToFindANewLeader(t *testing.T) {
	p := startPool(t)
	p.pass(2 * time.Second)
	for member := range poolMembers {
		p.Cut(3, member)
	}
	p.Kill(p.Leader())
	p.pass(20 * time.Second)
	if p.state(3) != directory.Up {
		t.Errorf("20 s after the leader has failed, the worker is %s", p.state(3))
	}
	p.pass(20 * time.Second)
	if p.state(3) != directory.Down {
		t.Errorf("40 s after the leader has failed, the silent worker is %s", p.state(3))
	}
}

func TestWorkersThatVanishCostNoQuorumAndNoTask(t *testing.T) {
	p := startPool(t)
	id := p.mintTask()
	p.insist(0, tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "5s"}, Array: 10}})
	p.pass(time.Second)
	if len(p.referee.ledger.OpenOn(p.hosts[3].workerID())) == 0 {
		t.Fatal("the worker got no task")
	}
	p.PowerCut(3, 4)
	p.pass(12 * time.Second)
	if p.state(3) != directory.Down || p.state(4) != directory.Down {
		t.Errorf("the workers are %s and %s", p.state(3), p.state(4))
	}
	p.insist(1, status.Await{Conditions: []node.Condition{{Kind: "healthy"}}})
	p.pass(15 * time.Second)
	if p.Task(id).Status != ledger.Succeeded {
		t.Errorf("the task is %v", p.Task(id))
	}
}

func TestWorkersIdleTrafficIgnoresTheTasksOfOthers(t *testing.T) {
	p, total := startPool(t), 0
	p.metered = func(h *host, ev node.Event) []node.Effect {
		effects := h.m.Step(h.clock(), ev)
		f, _ := ev.(node.Frame)
		if h.i == 4 {
			total += len(f.Data)
			for _, e := range effects {
				total += weigh(e)
			}
		}
		return effects
	}
	p.pass(20 * time.Second)
	idle := total
	id := p.start(&wire.Spec{Argv: []string{Work, "10ms"}, Array: 500})
	p.pass(19 * time.Second)
	if busy := total - idle; idle == 0 || idle > 20*100 || busy > idle*12/10 || p.Task(id).Status != ledger.Succeeded {
		t.Errorf("%d bytes in 20 s, and %d beside a task that is %s", idle, busy, p.Task(id).Status)
	}
}

func TestWorkersFollowARestore(t *testing.T) {
	p := startPool(t)
	backup := p.Snapshot()
	lost := p.start(&wire.Spec{Argv: []string{Work, "1h"}})
	process := p.referee.runs.runs[core.Fence(p.Task(lost).Attempts[0].Fence)]
	p.PowerCut(0, 1, 2)
	if err := p.Restore(0, backup, false); err != nil {
		t.Fatal(err)
	}
	p.Restart(0)
	p.pass(40 * time.Second)
	if p.state(3) != directory.Up || process.alive {
		t.Fatalf("the worker is %s; its old task runs: %t", p.state(3), process.alive)
	}
	p.Kill(3)
	p.Restart(3)
	p.pass(10 * time.Second)
	p.wantOneAttempt(p.start(&wire.Spec{Argv: []string{Work}}))
}

func TestWorkersStopWhenTheyLeaveOrAreForgotten(t *testing.T) {
	p := startPool(t)
	id := p.start(&wire.Spec{Argv: []string{Work, "20s"}})
	p.hosts[3].asked = true
	leave := p.Ask(3, lifecycle.Leave{})
	p.wantOneAttempt(id)
	p.Foresee(4, core.CodeBadInput)
	p.insist(1, node.Forget{Node: p.hosts[4].workerID(), Force: true})
	p.pass(time.Second)
	if leave.Done {
		t.Error("the worker has left before clients could read its last result")
	}
	p.pass(3 * time.Second)
	if !leave.Done || leave.Lost || leave.Fault() != nil || p.state(3) != directory.Left || p.hosts[3].up() {
		t.Errorf("the worker that leaves is %s: %+v", p.state(3), leave)
	}
	if f := p.Fault(4); f == nil || f.Cause != core.CauseForgotten {
		t.Errorf("the forgotten worker has stopped with %v", f)
	}
}

func TestANewLeaderGrantsNothingToAWorkerThatItHasNotHeard(t *testing.T) {
	p := startPool(t)
	p.PowerCut(3)
	p.Kill(p.Leader())
	p.pass(2 * time.Second)
	id := p.start(&wire.Spec{Argv: []string{Work}, Once: true})
	p.pass(time.Minute)
	p.Restart(3)
	p.wantOneAttempt(id)
}

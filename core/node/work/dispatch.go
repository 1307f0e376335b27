package work

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// WithGrants puts, behind each submit of an entry, the grant that the
// dispatcher would give the task at once.
func (n *Part) WithGrants(commands []*wire.Command) []*wire.Command {
	out := make([]*wire.Command, 0, 2*len(commands))
	for _, c := range commands {
		out = append(out, c)
		if sub, ok := c.Body.(*wire.Command_Submit); ok && n.view.Leading() {
			if assign, ok := n.dispatcher.PlanFor(n.view.Now(), sub.Submit); ok {
				out = append(out, assign)
			}
		}
	}
	return out
}

// carryDispatch carries out one effect of the dispatcher.
func (n *Part) carryDispatch(f dispatch.Effect) {
	switch f := f.(type) {
	case dispatch.Propose:
		if n.view.Leading() {
			n.commit.Enqueue(f.Command)
		}
	case dispatch.Grant:
		if f.Node == n.view.ID() {
			n.HandleGrant(f.Grant)
			return
		}
		n.out.Send(f.Node, &wire.Envelope{Body: &wire.Envelope_Grant{Grant: f.Grant}})
	case dispatch.Kill:
		if f.Node == n.view.ID() {
			n.HandleKill(f.Kill)
			return
		}
		n.out.Send(f.Node, &wire.Envelope{Body: &wire.Envelope_Kill{Kill: f.Kill}})
	case dispatch.Start:
		n.host.Started(f)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// HandleDone is a runner's report to the leader: it goes into the log once, and
// is acknowledged when it is there or does not matter any more.
func (n *Part) HandleDone(from core.NodeID, d *wire.Done) {
	fence := core.Fence(d.Fence)
	if !n.view.Leading() || n.finishing[fence] || len(d.Task) != len(core.TaskID{}) {
		return
	}
	if n.settled(core.TaskID(d.Task), fence) {
		n.ackDone(from, fence)
		return
	}
	if !n.ranBy(from, core.TaskID(d.Task), fence) {
		return
	}
	n.finishing[fence] = true
	c := &wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: d.Task, Fence: d.Fence, Result: n.view.Ledger().Brief(core.TaskID(d.Task), d.Result)}}}
	n.commit.Propose(c, func(a commit.Result) {
		delete(n.finishing, fence)
		if a.Unanswered == nil && a.Fence != 0 {
			n.ackDone(from, fence)
		}
	})
}

// settled says whether the log already has the end of an attempt, or has
// forgotten the task.
func (n *Part) settled(task core.TaskID, fence core.Fence) bool {
	if fence.Index() > n.view.Ledger().Applied() {
		return false // granted by a later leader, of whom this one has not heard
	}
	t, ok := n.view.Ledger().Task(task)
	if !ok {
		return true
	}
	for _, a := range t.Attempts {
		if a.Fence == uint64(fence) {
			return a.Outcome == ledger.Ended || a.Outcome == ledger.Superseded
		}
	}
	return true
}

// ranBy says whether an attempt is not known to be another node's.
func (n *Part) ranBy(id core.NodeID, task core.TaskID, fence core.Fence) bool {
	t, _ := n.view.Ledger().Task(task)
	return !slices.ContainsFunc(t.GetAttempts(), func(a *wire.Attempt) bool {
		return a.Fence == uint64(fence) && core.NodeID(a.Node) != id
	})
}

func (n *Part) ackDone(to core.NodeID, fence core.Fence) {
	if to == n.view.ID() {
		n.HandleDoneAck(fence)
		return
	}
	n.out.Send(to, &wire.Envelope{Body: &wire.Envelope_DoneAck{DoneAck: &wire.DoneAck{Fence: uint64(fence)}}})
}

func (n *Part) HandleRefused(from core.NodeID, r *wire.Refused) {
	if len(r.Task) != len(core.TaskID{}) {
		return
	}
	n.StepDispatcher(dispatch.Refused{Node: from, Task: core.TaskID(r.Task), Fence: core.Fence(r.Fence), Reason: r.Reason})
}

func (n *Part) HandleRunning(from core.NodeID, instance core.Instance, r *wire.Running) {
	begun := make(map[core.Fence]int64, len(r.Begun))
	for i, f := range r.Begun {
		begun[core.Fence(f)] = at(r.BegunNanos, i)
	}
	n.StepDispatcher(dispatch.Held{Node: from, Instance: instance, Fences: fencesOf(r.Fences), Waiting: fencesOf(r.Waiting), Begun: begun})
}

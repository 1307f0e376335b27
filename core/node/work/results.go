package work

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// HandleDone proposes the result that a runner reports to the leader, and acknowledges it
// once the log has it or no longer needs it. The runner repeats its report until then.
func (p *Part) HandleDone(from core.NodeID, d *wire.Done) {
	fence := core.Fence(d.Fence)
	if !p.view.Leading() || p.finishing[fence] || len(d.Task) != len(core.TaskID{}) {
		return
	}
	task := core.TaskID(d.Task)
	if p.settled(task, fence) {
		p.sendDoneAck(from, fence)
		return
	}
	if p.grantedToOther(from, task, fence) {
		return
	}
	t, _ := p.view.Ledger().Task(task)
	if p.view.Ledger().AwaitsReturn(t, d.Fence, d.Result) {
		return
	}
	p.finishing[fence] = true
	finish := &wire.Finish{Task: d.Task, Fence: d.Fence, Result: p.view.Ledger().Brief(task, d.Result)}
	p.commit.Decide(&wire.Command{Body: &wire.Command_Finish{Finish: finish}}, func(r commit.Result) {
		delete(p.finishing, fence)
		if r.Unanswered == nil && r.Fence != 0 {
			p.sendDoneAck(from, fence)
		}
	})
}

// settled reports whether the ledger needs no result of an attempt: it has one, or it no
// longer knows the attempt.
func (p *Part) settled(task core.TaskID, fence core.Fence) bool {
	state := p.view.Ledger()
	if fence.Index() > state.Applied() {
		return false // granted by a later leader, of which this one has not heard
	}
	t, ok := state.Task(task)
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

// grantedToOther reports whether the ledger has an attempt on a member other than id.
func (p *Part) grantedToOther(id core.NodeID, task core.TaskID, fence core.Fence) bool {
	t, _ := p.view.Ledger().Task(task)
	return slices.ContainsFunc(t.GetAttempts(), func(a *wire.Attempt) bool {
		return a.Fence == uint64(fence) && core.NodeID(a.Node) != id
	})
}

// sendDoneAck acknowledges a result to a runner, which may be this node's.
func (p *Part) sendDoneAck(to core.NodeID, fence core.Fence) {
	if to == p.view.ID() {
		p.HandleDoneAck(fence)
		return
	}
	p.out.Send(to, &wire.Envelope{Body: &wire.Envelope_DoneAck{DoneAck: &wire.DoneAck{Fence: uint64(fence)}}})
}

// HandleDoneAck passes the leader's acknowledgement of a result to the runner.
func (p *Part) HandleDoneAck(f core.Fence) { p.StepRunner(runner.Acked{Fence: f}) }

// Applied acknowledges a result to this node's runner when the ledger applies it, in case
// the leader's acknowledgement is late or lost.
func (p *Part) Applied(o *ledger.Outcome) {
	body, ok := o.Command.Body.(*wire.Command_Finish)
	if !ok || o.Task == nil {
		return
	}
	for _, a := range o.Task.Attempts {
		if a.Fence == body.Finish.Fence && core.NodeID(a.Node) == p.view.ID() {
			p.StepRunner(runner.Acked{Fence: core.Fence(a.Fence)})
		}
	}
}

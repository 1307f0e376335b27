package work

import (
	"hb/core"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// HandleExplain answers another node.
func (n *Part) HandleExplain(from core.NodeID, q *wire.Explain) {
	n.out.Send(from, &wire.Envelope{Body: &wire.Envelope_Explained{Explained: n.Explain(q)}})
}

// Explain is what this node's dispatcher says.
func (n *Part) Explain(q *wire.Explain) *wire.Explained {
	out := &wire.Explained{Id: q.Id, Leading: n.view.Leading()}
	if !n.view.Leading() || q.Spec == nil {
		return out
	}
	if n.view.Ledger().Paused() {
		out.Waits = "the cluster was restored with --paused, until hb resume --cluster"
		out.WaitsCause = string(core.CauseOther)
		return out
	}
	var task core.TaskID
	copy(task[:], q.Task)
	e := n.dispatcher.Explain(n.view.Now(), q.Spec, task)
	out.Choice, out.DemandNanos = uint64(e.Choice), int64(e.Demand)
	if t, known := n.view.Ledger().Task(task); known && t.N > 0 && q.Spec.Turns != nil {
		if why := n.host.TurnWaits(core.TaskID(t.Parent)); why != "" {
			e.Waits, e.Cause = why, core.CauseOther
		} else if why, cause := n.view.Ledger().WhyNotItsTurn(t); why != "" {
			e.Waits, e.Cause = why, cause
		}
	}
	out.Waits, out.WaitsCause = e.Waits, string(e.Cause)
	out.Once = n.view.Ledger().OnceBy(q.Spec)
	for i := range e.Candidates {
		out.Candidates = append(out.Candidates, candidateOf(&e.Candidates[i]))
	}
	return out
}

func candidateOf(c *dispatch.Candidate) *wire.Candidate {
	return &wire.Candidate{
		Node: uint64(c.Node), Name: c.Name, Slots: uint32(c.Slots), Busy: uint32(c.Busy), Known: c.Known,
		Stress: uint32(c.Stress), OthersPermille: uint32(c.OthersPermille), Slowness: c.Slowness,
		CompletionNanos: int64(c.Completion), Cost: c.Cost, Why: c.Why,
	}
}

package dispatch

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// awaitsTurn reports whether a task is an element whose turn has not come.
func (m *Machine) awaitsTurn(w waiting) bool {
	if m.awaitsPredecessor(w) {
		return true
	}
	if w.spec.GetTurns() == nil && !ledger.RetriesKeepPlace(w.spec) {
		return false
	}
	t, known := m.opt.Ledger().Task(w.id)
	return known && m.opt.Ledger().AwaitsTurn(t) != ""
}

// awaitsPredecessor reports whether an element of --parallel must wait for an earlier one that has no room
// yet. That concerns the machines of --on, and an array or a list with --parallel 1.
func (m *Machine) awaitsPredecessor(w waiting) bool {
	l := m.opt.Ledger()
	if w.spec.GetArray() > 0 && w.spec.Parallel == 1 && w.n > 1 {
		return wasGivenBack(m.unplanned(w.parent, w.n-1)) // otherwise their lane keeps the order
	}
	ordered := len(w.spec.GetAmong()) > 0 && w.spec.Parallel > 0 && l.Features() >= core.FeaturesTurnOrder
	if !ordered || w.spec.Exec || w.spec.Turns != nil { // fillExec and package rolling keep the order of these
		return false
	}
	for n := w.n; n > 1; n-- {
		t := m.unplanned(w.parent, n-1)
		if t == nil || len(t.Attempts) > 0 && !wasGivenBack(t) {
			continue
		}
		h := m.byID[core.NodeID(t.Target)]
		if h != nil && h.state == directory.Up && ledger.Objection(t.Spec, h.row) == "" {
			return true // a machine that is down or drained holds up no other
		}
	}
	return false
}

// unplanned returns an element of a task if it is queued and no assignment is on its way, or else nil.
func (m *Machine) unplanned(parent core.TaskID, n uint32) *wire.Task {
	id := ledger.ElementID(parent, n)
	t := ledger.OpenTask(m.opt.Ledger(), id)
	if t.GetStatus() != ledger.Queued || m.plans[id] != nil {
		return nil
	}
	return t
}

// wasGivenBack reports whether the last attempt of a queued task, which may be nil, has neither ended nor been lost.
func wasGivenBack(t *wire.Task) bool {
	if len(t.GetAttempts()) == 0 {
		return false
	}
	last := t.Attempts[len(t.Attempts)-1]
	return last.Result == nil && !last.Lost
}

package dispatch

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
)

// awaitsTurn reports whether a task is an element of --all whose turn has not come.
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

// awaitsPredecessor reports whether an element of --parallel must wait for an earlier machine of --on,
// which has no room yet. A machine that is down or drained holds up no other.
func (m *Machine) awaitsPredecessor(w waiting) bool {
	l := m.opt.Ledger()
	ordered := len(w.spec.GetAmong()) > 0 && w.spec.Parallel > 0 && l.Features() >= core.FeaturesTurnOrder
	if !ordered || w.spec.Exec || w.spec.Turns != nil { // fillExec and package rolling keep the order of these
		return false
	}
	for n := w.n; n > 1; n-- {
		id := ledger.ElementID(w.parent, n-1)
		t, known := l.Task(id)
		if _, planned := m.plans[id]; !known || planned || len(t.Attempts) > 0 {
			return false
		}
		h := m.byID[core.NodeID(t.Target)]
		available := h != nil && h.state == directory.Up && ledger.Objection(t.Spec, h.row) == ""
		if t.Status == ledger.Queued && available {
			return true
		}
	}
	return false
}

package dispatch

import "hb/core/consensus/ledger"

// awaitsTurn reports whether a task is an element of --all whose turn has not come.
func (m *Machine) awaitsTurn(w waiting) bool {
	if w.spec.GetTurns() == nil && !ledger.RetriesKeepPlace(w.spec) {
		return false
	}
	t, known := m.opt.Ledger().Task(w.id)
	return known && m.opt.Ledger().AwaitsTurn(t) != ""
}

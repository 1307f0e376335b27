package dispatch

// awaitsTurn reports whether a task is a step of a member's turn that cannot begin yet.
func (m *Machine) awaitsTurn(w waiting) bool {
	if w.spec.GetTurns() == nil {
		return false
	}
	t, known := m.opt.Ledger().Task(w.id)
	return known && m.opt.Ledger().AwaitsTurn(t) != ""
}

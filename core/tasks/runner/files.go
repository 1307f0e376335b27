package runner

import (
	"hb/core"
	"hb/core/wire"
)

// brings says whether an attempt needs something on this machine's disk before it can begin.
func brings(spec *wire.Spec) bool {
	return spec.GetFiles() != nil || len(spec.GetInput().GetId()) > 0 || spec.GetItems() != nil || spec.GetEnvironment() != nil
}

// fetch has the files of a new attempt fetched, while it may still wait for a slot.
func (m *Machine) fetch(now core.Instant, a *attempt) {
	if brings(a.spec) {
		a.fetching = true
		m.put(Fetch{Grant: a.grant(a.spec), NoWait: m.stalls.overdue(now, a), Slots: a.slots() * m.opt.Slots})
	}
}

// fetched takes the news of an attempt's files.
func (m *Machine) fetched(now core.Instant, ev Fetched) {
	a, ok := m.find(ev.Fence)
	switch {
	case !ok || !a.fetching:
	case ev.Lost:
		a.fetching = false
		m.end(now, a, &wire.Result{Exit: int32(core.CodeTaskLost), Error: ev.Why, ErrorDetail: ev.Detail, NoInputs: ev.NoInputs})
	case ev.NoRoom:
		m.lackedRoom(now, a, ev.Why)
	case ev.Why != "":
		for _, id := range ev.Awaits {
			a.awaits = append(a.awaits, uint64(id))
		}
		m.withdraw(a, ev.Why)
	default:
		m.stalls.end(a)
		a.fetching = false
		m.changed()
		if a.isExec() {
			a.fetched = now
			m.leases.Due = now
		}
	}
}

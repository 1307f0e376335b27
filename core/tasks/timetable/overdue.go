package timetable

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// watch proposes that a schedule is overdue once its time has come, and returns when to look
// again. The ledger judges by the clock of the entry, and takes only the first such proposal.
func (m *Machine) watch(now core.Instant, sc *wire.Schedule) core.Instant {
	at, watched := ledger.OverdueAt(sc)
	if !watched || ledger.IsOverdue(sc) {
		delete(m.overdue, sc.Name)
		return core.Never
	}
	if due := core.Instant(at - int64(m.clock)); due > now {
		return due
	}
	if f := m.overdue[sc.Name]; f.since == at && now < f.again {
		return f.again
	}
	f := flight{since: at, again: now.Add(fireAgain)}
	m.overdue[sc.Name] = f
	fire := &wire.Fire{Name: sc.Name, Order: sc.Order, Overdue: true}
	m.effects = append(m.effects, Effect{Propose: &wire.Command{Body: &wire.Command_Fire{Fire: fire}}})
	return f.again
}

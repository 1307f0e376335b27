package timetable

import (
	"hb/core"
	"hb/core/wire"
)

// release lets the tasks begin that wait for nothing but a time that has come, and says
// when to look again. The ledger judges by the clock of the entry: a Release that comes
// too early changes nothing, and is proposed again.
func (m *Machine) release(now core.Instant) core.Instant {
	at, some := m.opt.Ledger().NextDue()
	begins := core.Instant(at - int64(m.clock))
	switch {
	case !some:
		return core.Never
	case begins > now:
		return begins
	case m.releasing.since == at && now < m.releasing.again:
		return m.releasing.again
	}
	m.releasing = flight{since: at, again: now.Add(fireAgain)}
	m.effects = append(m.effects, Effect{Propose: &wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}}})
	return m.releasing.again
}

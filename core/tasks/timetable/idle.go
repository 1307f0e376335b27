package timetable

import (
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// An idlePeriod is a time in which a schedule has nothing due. Caching it avoids evaluating all cron lines
// whenever one schedule changes.
type idlePeriod struct {
	record      *wire.Schedule // the ledger replaces a record when it changes
	since       int64          // as in dueTime
	from, until int64          // Unix times, in nanoseconds
}

// covers reports whether a schedule is known to have nothing due at a Unix time.
func (p idlePeriod) covers(sc *wire.Schedule, wall int64) bool {
	if p.record != sc || wall < p.from || wall >= p.until {
		return false
	}
	return sc.RewoundNanos == 0 || ledger.RewoundBefore(sc, wall) <= p.since
}

// noteIdle records that a schedule has nothing due between two Unix times, unless a miss is still to be reported.
func (m *Machine) noteIdle(d dueTime, from, until int64) {
	sc := d.schedule
	if d.missed != 0 && d.missed != sc.MissedNanos {
		return
	}
	l := m.lines[sc.Name]
	l.idle = idlePeriod{record: sc, since: d.since, from: from, until: until}
	m.lines[sc.Name] = l
}

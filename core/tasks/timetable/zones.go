package timetable

import (
	"time"

	"hb/core"
	"hb/core/text/cron"
)

// ReloadZones has the machine read the rules of its time zones again, which an update of the
// system may have changed. The node sends it when ZonesAreStale.
type ReloadZones struct{}

func (ReloadZones) event() {}

// ZonesAreStale reports whether a new minute has begun since a leader last read the rules. Cron
// lines are due at whole minutes, so none is then fired by rules that were replaced.
func (m *Machine) ZonesAreStale(now core.Instant) bool {
	return m.leading && m.minute(now) != m.zonesRead
}

// minute returns the Unix time in minutes.
func (m *Machine) minute(now core.Instant) int64 { return int64(now.Add(m.clock)) / int64(time.Minute) }

// reloadZones parses the lines again whose zones have new rules. A zone that has vanished keeps its rules.
func (m *Machine) reloadZones(now core.Instant) {
	m.zonesRead = m.minute(now)
	zones := cron.Zones{}
	for _, sc := range m.opt.Ledger().Schedules() {
		l, known := m.lines[sc.Name]
		if !known || sc.Event != "" || sc.Zone == "" || sc.Zone == "UTC" {
			continue
		}
		if !l.bad && zones.Agree(sc.Zone, l.cron, int64(now.Add(m.clock))) {
			continue
		}
		if parsed, err := cron.Parse(sc.Cron, sc.Zone, cron.Reading(sc.Reading)); err == nil {
			l.cron = parsed
			l.bad = false
			l.idle = idlePeriod{}
			m.lines[sc.Name] = l
		}
	}
}

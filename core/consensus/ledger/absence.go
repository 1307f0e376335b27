package ledger

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// The directory keeps two measures of how reliable a member is: the number of its outages in
// quick succession, and its downtime, which shrinks while it is up. Both count an outage when
// it ends, and only as far as the leader was running, so that stopping the whole cluster counts
// against nobody.
const (
	// A member is intermittent from its flapOutages-th outage until it has been up for flapCalm.
	flapOutages = 3
	flapCalm    = time.Hour
	// An orderly stop is no outage if the member is back within shortRestart.
	shortRestart = 5 * time.Minute
	// A leader that has run for less than leastUptime has probably restarted with the member.
	leastUptime = 10 * time.Second

	// One outage adds at most maxOutage to the downtime, so it takes two to be intermittent.
	// One night is enough for a machine that was switched off, since that is usually a habit.
	maxShutdown          = 12 * time.Hour
	maxOutage            = 8 * time.Hour
	intermittentDowntime = 9 * time.Hour
	maxDowntime          = 16 * time.Hour
	// forgiveness is how much uptime takes one unit off the downtime: a day for each hour.
	forgiveness = 24
)

// Downtime returns how long a member was down lately, at the Unix time wall in nanoseconds.
func Downtime(m *wire.Agreed, wall int64) time.Duration {
	return max(time.Duration(m.Absence.GetDownNanos())-uptime(m, wall)/forgiveness, 0)
}

// Intermittent reports whether a member was down repeatedly. A voter is judged more mildly, so
// that no vote moves between members that have suffered alike and recover moments apart.
func Intermittent(m *wire.Agreed, wall int64, voter bool) bool {
	calm, limit := flapCalm, intermittentDowntime
	if voter {
		calm, limit = calm-10*time.Minute, limit+time.Hour
	}
	return m.Absence.GetOutages() >= flapOutages && uptime(m, wall) < calm || Downtime(m, wall) >= limit
}

func uptime(m *wire.Agreed, wall int64) time.Duration {
	if m.State != directory.Up {
		return 0
	}
	return time.Duration(max(wall-m.SinceNanos, 0))
}

// absenceAt returns a member's absence less what its uptime has made good, or nil if nothing is left.
func absenceAt(m *wire.Agreed, wall int64) *wire.Absence {
	a := &wire.Absence{DownNanos: int64(Downtime(m, wall))}
	if uptime(m, wall) < flapCalm {
		a.Outages = m.Absence.GetOutages()
	}
	if a.Outages == 0 && a.DownNanos == 0 {
		return nil
	}
	return a
}

// absenceOnReturn returns the absence of a member that is up again, or has restarted unnoticed.
// The leader's uptime is 0 below core.FeaturesAbsence.
func absenceOnReturn(m *wire.Agreed, wall int64, leaderUptime time.Duration) *wire.Absence {
	a, outage := absenceAt(m, wall), time.Duration(0)
	if m.State == directory.Down {
		outage = min(time.Duration(max(wall-m.SinceNanos, 0)), leaderUptime, maxShutdown)
	}
	if m.Reason != Shutdown {
		outage = min(outage, maxOutage)
	}
	if orderly := m.Reason == Restart || m.Reason == Shutdown; leaderUptime < leastUptime || orderly && outage < shortRestart {
		return a
	}
	return &wire.Absence{Outages: min(a.GetOutages()+1, flapOutages), DownNanos: min(a.GetDownNanos()+int64(outage), int64(maxDowntime))}
}

// outagesAfter returns Agreed.Outages for a member whose state ends at wall. Only hb 0.4 reads
// that, but all ledgers of a cluster must be equal.
func outagesAfter(m *wire.Agreed, wall int64, level core.Features) uint32 {
	switch {
	case level != core.FeaturesOutages:
		return 0
	case m.GetState() != directory.Up:
		return m.GetOutages()
	case wall-m.SinceNanos >= int64(flapCalm):
		return 1
	}
	return min(m.Outages+1, flapOutages)
}

package ledger

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// A member flaps from its flapOutages-th outage until it has been up for flapCalm. An outage is
// any end of its node, or a time in which it is agreed down. An upgrade and a reboot are only two.
const (
	flapOutages = 3
	flapCalm    = time.Hour
)

// outagesAfter returns the number of outages that a member has if its current state ends at
// wall, the log's Unix time in nanoseconds.
func outagesAfter(m *wire.Agreed, wall int64, level core.Features) uint32 {
	switch {
	case level < core.FeaturesOutages || m.GetState() != Up:
		return m.GetOutages()
	case wall-m.SinceNanos >= int64(flapCalm):
		return 1
	}
	return min(m.Outages+1, flapOutages)
}

// FlapsUntil returns the Unix time in nanoseconds until which a member counts as flapping
// if it stays up, or 0 if it has had too few outages.
func FlapsUntil(m *wire.Agreed) int64 {
	if m.Outages < flapOutages {
		return 0
	}
	return m.SinceNanos + int64(flapCalm)
}

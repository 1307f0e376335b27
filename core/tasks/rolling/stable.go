package rolling

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// stableAfter is how long a restarted voter must be up before a run relies on it for the
// quorum. Its broken links are unknown until then, and the next member may be its only relay.
const stableAfter = 12 * time.Second

// restarted returns the voters that have come up since the run t was submitted.
func (m *Machine) restarted(t *wire.Task) (voters []*wire.Agreed) {
	for _, id := range m.opt.Voters() {
		if row, known := m.opt.Ledger().Directory().Member(id); known && row.State == directory.Up && row.SinceNanos > t.SubmittedNanos {
			voters = append(voters, row)
		}
	}
	return voters
}

// unstable returns those of the restarted voters that have been up for less than stableAfter.
func (m *Machine) unstable(t *wire.Task) (ids []core.NodeID) {
	for _, row := range m.restarted(t) {
		// The difference is negative if a clock was set back.
		if time.Duration(m.opt.Wall()-row.SinceNanos).Abs() < stableAfter {
			ids = append(ids, core.NodeID(row.Row.Id))
		}
	}
	return ids
}

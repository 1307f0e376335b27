package runner

import (
	"slices"

	"hb/core"
)

// The pinned runs of a schedule with --overlap queue have no lease. So an attempt that the log has given
// up may still run here when the next one is granted. Their wire.LocalKey keeps the two apart.

// isRival reports whether two attempts must not run at once.
func (a *attempt) isRival(b *attempt) bool {
	return a.key.GetName() == b.key.GetName() && a.key.GetGroup() != b.key.GetGroup()
}

// killRivals ends the earlier rivals of a new attempt. The new grant proves that their grants are closed.
func (m *Machine) killRivals(now core.Instant, a *attempt) {
	if a.key == nil {
		return
	}
	for _, b := range slices.Clone(m.live) {
		if a.isRival(b) && b.fence < a.fence && b.phase <= adopting {
			m.kill(now, b, bySuperseded)
		}
	}
}

// rivalRuns reports whether a rival of an attempt may have a process.
func (m *Machine) rivalRuns(a *attempt) bool {
	return a.key != nil && slices.ContainsFunc(m.live, func(b *attempt) bool {
		return a.isRival(b) && b.phase >= handed && b.phase <= adopting
	})
}

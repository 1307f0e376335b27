package runner

import (
	"slices"

	"hb/core"
)

// Running is how many processes run here now, or are about to.
func (m *Machine) Running() int {
	c := m.census
	begun := c.occupied() - c[handed]
	return begun + max(0, min(c[handed], m.opt.Slots-begun))
}

// Begun is an attempt whose process runs, and since when. Nanos is that as Unix time, which
// is known also of what an earlier run of this node began; 0: an older hb began it. Then At is
// when this node heard of it; core.Never: in an earlier run.
type Begun struct {
	Fence core.Fence
	At    core.Instant
	Nanos int64
}

// Holds says whether the attempt is here and has not ended.
func (m *Machine) Holds(f core.Fence) bool {
	a, ok := m.find(f)
	return ok && a.phase != reporting
}

// Fences are the attempts that are here and have not ended, sorted. An end
// counts once it is on disk.
func (m *Machine) Fences() []core.Fence {
	fences := make([]core.Fence, 0, len(m.live))
	for _, a := range m.live {
		if a.phase != reporting {
			fences = append(fences, a.fence)
		}
	}
	return fences
}

// Busy says whether there are attempts whose end this node can wait for: not so those that end
// with the machine.
func (m *Machine) Busy() bool {
	return slices.ContainsFunc(m.live, func(a *attempt) bool {
		if m.leftExecs && a.outlasts(byStop) {
			return false
		}
		return a.phase != reporting && (a.phase != running || a.again == 0) || m.awaitsAck(a)
	})
}

// Unsynced reports whether a write to the journal is not yet on the disk.
func (m *Machine) Unsynced() bool { return m.synced < m.seq }

// LastGrant is the highest fence that was granted here: Load.Granted.
func (m *Machine) LastGrant() core.Fence { return m.last }

// Unsettled reports whether there are attempts, including those whose end the leader has not confirmed.
func (m *Machine) Unsettled() bool { return len(m.live) > 0 }

// Unconfirmed returns the attempts that have run to their end, if the leader has not confirmed that.
func (m *Machine) Unconfirmed() (fences []core.Fence) {
	for _, a := range m.live {
		if r := a.result; a.phase == reporting && !r.GetCancelled() && !r.GetLost() && !r.GetUnstarted() {
			fences = append(fences, a.fence)
		}
	}
	return fences
}

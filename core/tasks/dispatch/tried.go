package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// mostTried bounds how many members are remembered of one task.
	mostTried = 16
	// elsewhereFor is how long a task that is tried again waits at most for another member
	// than one that had it, while that one is free.
	elsewhereFor = 5 * time.Second
)

// triedOf are the members on which a task has failed, the latest first; of one with files
// also those that gave it back since, which have no room for them.
func triedOf(t *wire.Task) (tried []core.NodeID) {
	if t.Target != 0 || t.Spec.GetOn() != "" {
		return nil
	}
	failed := false
	for _, a := range slices.Backward(t.Attempts) {
		if len(tried) == mostTried {
			break
		}
		failed = failed || a.Outcome == ledger.Ended
		if id := core.NodeID(a.Node); (a.Outcome == ledger.Ended || !failed && bringsFiles(t.Spec)) && !slices.Contains(tried, id) {
			tried = append(tried, id)
		}
	}
	return tried
}

func bringsFiles(s *wire.Spec) bool {
	return len(s.GetFiles().GetId()) > 0 || len(s.GetInput().GetId()) > 0
}

// passOver decides which of the members that had a task before are passed over now: as many as
// leave somebody to run it soon, those that had it longest ago being the first to get it again.
func (m *Machine) passOver(now core.Instant, p *placement, waited time.Duration) {
	soon := func(h *host) bool {
		if h.state != ledger.Up || h.lost || h.slots() == 0 || p.objection(h) != "" {
			return false
		}
		return m.fits(p, h) || m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer))+waited.Seconds() <= elsewhereFor.Seconds()
	}
	for n := len(p.tried); n >= 0; n-- {
		if p.passed = p.tried[:n]; n == 0 || slices.ContainsFunc(m.hosts, soon) {
			return
		}
	}
}

// avoids says whether a task waits although a member that had it before is free.
func (m *Machine) avoids(p *placement) bool {
	return slices.ContainsFunc(p.passed, func(id core.NodeID) bool {
		h := m.byID[id]
		return h != nil && m.fits(p, h) && p.unfit(h) == ""
	})
}

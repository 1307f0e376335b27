package sim

import (
	"hb/core"
	"hb/core/consensus/ledger/locktable"
)

// A leaseAudit checks the two rules on which hb-design(7) bases the safety of locks. Breaking one seldom
// makes two holders work at once, because that also takes a holder that fails at the right moment.
// Both checks allow for clocks whose rates differ by 5 %.
type leaseAudit struct {
	w        *World
	freeFrom map[locktable.SessionID]moment     // when each session may expire
	fences   map[locktable.SessionID]core.Fence // of its latest lease
	asked    moment                             // when the latest lease began
	term     uint64                             // the latest whose leader was checked
}

func newLeaseAudit(w *World) *leaseAudit {
	return &leaseAudit{w: w, freeFrom: map[locktable.SessionID]moment{}, fences: map[locktable.SessionID]core.Fence{}}
}

// promised records a lease that lasts until an instant of its node's clock.
func (a *leaseAudit) promised(s *lockSession, fence core.Fence, until core.Instant) {
	a.checkNewLeader()
	h := a.w.hosts[s.holder.host]
	asked := h.when(until.Add(-core.Scaled(core.Lease, s.ask.Lease)))
	wait := core.Scaled(core.Lease+core.LeaseGrace, s.ask.Lease)
	a.asked = max(a.asked, asked)
	a.fences[s.ask.Session] = fence
	a.freeFrom[s.ask.Session] = max(a.freeFrom[s.ask.Session], asked+wait-wait/20)
}

// checkNewLeader checks that no lease of an earlier term began after the moment from which a new
// leader counts them. It must run before the first lease of the new term is recorded.
func (a *leaseAudit) checkNewLeader() {
	w := a.w
	if a.term == w.referee.leaders.latest {
		return
	}
	a.term = w.referee.leaders.latest
	leader := w.Leader()
	if leader < 0 {
		return
	}
	part := w.Node(leader).Part()
	isOnlyVoter := len(part.Voters) == 1 // it can give leases before the referee sees its term
	if !part.Leads || isOnlyVoter {
		return
	}
	from := w.hosts[leader].when(part.LeasesFrom)
	if a.asked > from+(w.now-from)/20 {
		w.fail("a new leader shortens no lease", "n%d counts the leases from %v, but one began at %v", leader+1, from, a.asked)
	}
}

// checkExpiry checks that a session expires only after its lease and a further fifth.
func (a *leaseAudit) checkExpiry(session locktable.SessionID, at core.Fence) {
	if a.fences[session] > at {
		return // the session has begun again, and its node has applied that before the referee
	}
	if from := a.freeFrom[session]; a.w.now < from {
		a.w.fail("no lease expires early", "session %x expires %v too soon", session, from-a.w.now)
	}
}

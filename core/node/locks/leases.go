package locks

import (
	"bytes"
	"slices"
	"time"

	"hb/core"
	"hb/core/locks/lock"
	"hb/core/wire"
)

// RenewLeases renews those of a member's sessions that the ledger still has, and returns
// them with their fencing tokens. The caller must have confirmed that this node leads after
// it received ask.
func (p *Part) RenewLeases(from core.NodeID, ask *wire.LeaseAsk) (sessions [][]byte, fences []uint64) {
	now := p.view.Now()
	for _, id := range ask.Locks {
		if p.isEnding(id) || !p.machine.Renew(now, from, id) {
			continue
		}
		_, session, _ := p.view.Ledger().Locks().Session(lock.Session(id))
		sessions, fences = append(sessions, id), append(fences, session.Fence)
		if slices.ContainsFunc(ask.Ready, func(ready []byte) bool { return bytes.Equal(ready, id) }) {
			p.machine.ReportReady(now, id)
		}
	}
	return sessions, fences
}

// Accepted reports a command that this leader is about to put into its log. A release then ends
// the renewals of its session, because the proposer may forget the release in a restart.
func (p *Part) Accepted(c *wire.Command) {
	if session, ok := releasedBy(c); ok {
		p.ending[session] = p.view.Log().Term()
	}
}

// Settled reports that a command has been applied or dropped.
func (p *Part) Settled(c *wire.Command) {
	if session, ok := releasedBy(c); ok {
		delete(p.ending, session)
	}
}

// releasedBy returns the session that c releases, if any.
func releasedBy(c *wire.Command) (lock.Session, bool) {
	id := c.GetReleaseLock().GetSession()
	if len(id) != len(lock.Session{}) {
		return lock.Session{}, false
	}
	return lock.Session(id), true
}

func (p *Part) isEnding(id []byte) bool {
	if len(id) != len(lock.Session{}) {
		return false
	}
	term, ok := p.ending[lock.Session(id)]
	return ok && term == p.view.Log().Term()
}

// HandleLeaseGiven extends the leases that the leader has renewed in answer to AskLease.
func (p *Part) HandleLeaseGiven(given *wire.LeaseGiven) {
	p.step(lock.Leased{ID: given.Id, Sessions: given.Locks, Fences: given.LockFences})
}

// RenewalInterval returns the shortest time between two renewals that this leader expects from
// another member, or 0 if it expects none.
func (p *Part) RenewalInterval() time.Duration { return p.machine.RenewalInterval() }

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

// HandleLeaseGiven extends the leases that the leader has renewed in answer to AskLease.
func (p *Part) HandleLeaseGiven(given *wire.LeaseGiven) {
	p.step(lock.Leased{ID: given.Id, Sessions: given.Locks, Fences: given.LockFences})
}

// RenewalInterval returns the shortest time between two renewals that this leader expects from
// another member, or 0 if it expects none.
func (p *Part) RenewalInterval() time.Duration { return p.machine.RenewalInterval() }

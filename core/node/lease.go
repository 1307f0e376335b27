package node

import (
	"cmp"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// leaseGiver returns the member to ask for leases, or 0. It falls back to the last known leader, which a relay
// may still reach after the direct link has failed. Asking a deposed leader is safe, because no majority
// confirms it.
func (n *Node) leaseGiver() core.NodeID { return cmp.Or(n.leader().ID, n.lastLeader.ID) }

// askLease sends a question about leases to the leader.
func (n *Node) askLease(ask *wire.LeaseAsk) {
	switch leader := n.leaseGiver(); {
	case n.replog.Leading():
		n.leaseAsked(n.self.ID, ask)
	case leader != 0 && leader != n.self.ID:
		ask.Retry = len(ask.Locks) > 0 && n.paths.AskLease(leader)
		n.sendTo(leader, &wire.Envelope{Body: &wire.Envelope_LeaseAsk{LeaseAsk: ask}})
	}
}

// leaseAsked answers a member which of its exclusive attempts may run on, or which
// clients behind it keep their locks: those whose grant is open, or who are in
// the ledger, at a moment, after the question, at which a quorum confirmed that
// this node leads. Without that there is no answer.
func (n *Node) leaseAsked(from core.NodeID, ask *wire.LeaseAsk) {
	if !n.replog.Leading() { // a leader that was just elected answers after its first entry
		return
	}
	answer := func() {
		given := &wire.LeaseGiven{Id: ask.Id, Fences: n.work.RenewLeases(from, ask)}
		given.Locks, given.LockFences = n.locks.RenewLeases(from, ask)
		if from == n.self.ID {
			n.leaseGiven(given)
			return
		}
		n.sendTo(from, &wire.Envelope{Body: &wire.Envelope_LeaseGiven{LeaseGiven: given}})
	}
	if n.leading && n.work.AsksOnlyToStart(ask) {
		answer()
		return
	}
	if from != n.self.ID {
		n.paths.LeaseAsked(from, ask)
	}
	n.commit.Read(func(res commit.ReadIndex) {
		if res.OK && n.leading && res.Leader == n.self.ID {
			answer()
		}
	})
}

// leaseGiven hands the answer to the locks, or to the runner: no question is of
// both.
func (n *Node) leaseGiven(given *wire.LeaseGiven) {
	n.paths.LeaseGiven()
	if len(given.Locks) > 0 {
		n.locks.HandleLeaseGiven(given)
		return
	}
	n.work.HandleLeaseGiven(given)
}

package status

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/commit"
	"hb/core/node/requests"
)

// Await asks to wait until all conditions hold at the same time. The answer is nil. It has
// no timeout.
type Await struct {
	request
	Conditions []Condition
}

// A Condition is one thing for which an Await waits.
type Condition struct {
	// Kind is one of these:
	//
	//	quorum   a quorum has answered since the request
	//	leader   quorum holds, and this node knows a leader
	//	ready    quorum holds, and this node has caught up, is up, and its offer is committed
	//	healthy  quorum holds, this node has caught up, and its health is healthy
	//	members  N members are alive
	//	workers  N workers are up
	//	voters   N members vote, and the configuration is not joint
	//	applied  this node has applied and stored entry N
	//	gone     Node is down, has left or was forgotten
	Kind string
	// N is the minimum for members, workers, voters and applied.
	N uint64
	// Node is the member's name or ID for gone.
	Node string
}

// An awaitWaiter is an open Await.
type awaitWaiter struct {
	requests.Pending
	part       *Part
	conditions []Condition
	quorum     bool // a read was confirmed
	confirming bool // a read is in flight
	// target is the commit index that the read returned. This node's own commit index
	// may be far behind.
	target uint64
}

// Serve answers once all conditions hold, or one of them names an unknown member.
func (a *awaitWaiter) Serve() core.Instant {
	p := a.part
	if fault := p.checkNames(a); fault != nil {
		p.clients.Reply(a.ID, fault)
	} else if p.allHold(a) {
		p.clients.Reply(a.ID, nil)
	}
	return core.Never
}

func (p *Part) allHold(a *awaitWaiter) bool {
	for _, c := range a.conditions {
		if !p.holds(a, c) {
			return false
		}
	}
	return true
}

// holds reports whether c holds now. A condition of an unknown kind never does.
func (p *Part) holds(a *awaitWaiter, c Condition) bool {
	switch c.Kind {
	case "ready":
		m, _ := p.view.Ledger().Directory().Member(p.view.ID())
		return p.confirmQuorum(a) && p.view.IsUp() && p.view.Log().Stored(max(a.target, m.GetIndex())) && p.host.OfferCommitted()
	case "leader":
		return p.confirmQuorum(a) && p.view.Leader().ID != 0
	case "healthy":
		return p.confirmQuorum(a) && p.view.IsUp() && p.view.Ledger().Applied() >= a.target && p.health() == "healthy"
	case "quorum":
		return p.confirmQuorum(a)
	case "members":
		_, alive := p.counts()
		return uint64(alive) >= c.N
	case "workers":
		up, _ := p.workerCounts()
		return uint64(up) >= c.N
	case "voters":
		return !p.view.Log().Joint() && uint64(len(p.view.Log().Voters())) >= c.N
	case "applied":
		return p.view.Log().Stored(c.N)
	case "gone":
		return p.gone(c.Node)
	}
	return false
}

// confirmQuorum reports whether a read has been confirmed for a, and keeps one in flight
// until then.
func (p *Part) confirmQuorum(a *awaitWaiter) bool {
	if !a.quorum && !a.confirming {
		a.confirming = true
		p.commit.Confirm(func(res commit.ReadIndex) { a.confirming, a.quorum, a.target = false, res.OK, res.Index })
	}
	return a.quorum
}

// checkNames returns an error if a waits for the end of a member that is unknown even after
// this node has caught up with a quorum. Such a name is most likely a typo.
func (p *Part) checkNames(a *awaitWaiter) *core.Fault {
	for _, c := range a.conditions {
		if c.Kind == "gone" && len(p.view.Lookup(c.Node)) == 0 && p.confirmQuorum(a) && p.view.Ledger().Applied() >= a.target {
			return core.Faultf(core.CodeUnheard, "there is no member named %q, and there never was", c.Node).WithHint("hb members lists them")
		}
	}
	return nil
}

// gone reports whether all members with this name or ID, of which there must be one, are
// down, have left or were forgotten. For a member that the ledger lacks, gossip decides.
func (p *Part) gone(name string) bool {
	ids := p.view.Lookup(name)
	return len(ids) > 0 && !slices.ContainsFunc(ids, func(id core.NodeID) bool {
		if m, agreed := p.view.Ledger().Directory().Member(id); agreed {
			return m.State == directory.Up
		}
		row, ok := p.view.Table().Get(id)
		return ok && row.Living()
	})
}

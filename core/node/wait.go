package node

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// awaiting is one client that waits for conditions.
type awaiting struct {
	requests.Pending
	n          *Node
	conditions []Condition
	// quorum is set by a confirmed read; asking says that one is under way.
	quorum, asking bool
	// target is the index to reach for "ready": what was committed when asked,
	// as the quorum knows it. What this node knows itself may be long outdated.
	target uint64
}

// Serve answers when all conditions hold at once.
func (a *awaiting) Serve() core.Instant {
	n := a.n
	if fault := n.vain(a); fault != nil {
		n.clients.Reply(a.ID, fault)
	} else if n.holdAll(a) {
		n.clients.Reply(a.ID, nil)
	}
	return core.Never
}

func (n *Node) holdAll(a *awaiting) bool {
	for _, c := range a.conditions {
		if !n.holds(a, c) {
			return false
		}
	}
	return true
}

func (n *Node) holds(a *awaiting, c Condition) bool {
	switch c.Kind {
	case "ready":
		return n.confirmQuorum(a) && n.view.IsUp() && n.ledger.Applied() >= a.target && n.work.OfferCommitted()
	case "leader":
		return n.confirmQuorum(a) && n.leader().ID != 0
	case "quorum":
		return n.confirmQuorum(a)
	case "members":
		return uint64(n.aliveCount()) >= c.N
	case "voters":
		return !n.replog.Joint() && uint64(len(n.replog.Voters())) >= c.N
	case "applied":
		return n.ledger.Applied() >= c.N
	case "gone":
		return n.gone(c.Node)
	}
	return false
}

// confirmQuorum keeps one read under way until it is confirmed, and says
// whether it is.
func (n *Node) confirmQuorum(a *awaiting) bool {
	if !a.quorum && !a.asking {
		a.asking = true
		n.commit.Confirm(func(res commit.ReadIndex) { a.asking, a.quorum, a.target = false, res.OK, res.Index })
	}
	return a.quorum
}

// vain says why a client waits in vain: for the end of somebody of whom nobody
// has ever heard, as far as a majority knows. That is a slip of the pen, and would
// hold at once.
func (n *Node) vain(a *awaiting) *core.Fault {
	for _, c := range a.conditions {
		if c.Kind == "gone" && !n.everHeardOf(c.Node) && n.confirmQuorum(a) && n.ledger.Applied() >= a.target {
			return core.Faultf(core.CodeUnheard, "there is no member named %q, and there never was", c.Node).WithHint("hb members lists them")
		}
	}
	return nil
}

// everHeardOf reports whether somebody of this name or ID is a member, or was.
func (n *Node) everHeardOf(who string) bool {
	return len(n.view.Lookup(who)) > 0 || slices.ContainsFunc(n.ledger.Tombstones(), func(t *wire.Tombstone) bool {
		return t.Name == who || core.NodeID(t.Node).String() == who
	})
}

// gone reports whether a member, by name or ID, is agreed down, has left, or was
// forgotten. One that was never agreed up is judged by this node alone. Of whom
// nobody knows yet, nothing holds.
func (n *Node) gone(who string) bool {
	return !slices.ContainsFunc(n.view.Lookup(who), func(id core.NodeID) bool {
		if m, agreed := n.ledger.Member(id); agreed {
			return m.State == ledger.Up
		}
		row, ok := n.membership.Table().Get(id)
		return ok && row.Living()
	}) && n.everHeardOf(who)
}

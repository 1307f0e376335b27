package status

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
	n          *Part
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

func (n *Part) holdAll(a *awaiting) bool {
	for _, c := range a.conditions {
		if !n.holds(a, c) {
			return false
		}
	}
	return true
}

func (n *Part) holds(a *awaiting, c Condition) bool {
	switch c.Kind {
	case "ready":
		return n.confirmQuorum(a) && n.view.IsUp() && n.view.Ledger().Applied() >= a.target && n.host.OfferCommitted()
	case "leader":
		return n.confirmQuorum(a) && n.view.Leader().ID != 0
	case "quorum":
		return n.confirmQuorum(a)
	case "members":
		return uint64(n.aliveCount()) >= c.N
	case "voters":
		return !n.view.Log().Joint() && uint64(len(n.view.Log().Voters())) >= c.N
	case "applied":
		return n.view.Ledger().Applied() >= c.N
	case "gone":
		return n.gone(c.Node)
	}
	return false
}

// confirmQuorum keeps one read under way until it is confirmed, and says
// whether it is.
func (n *Part) confirmQuorum(a *awaiting) bool {
	if !a.quorum && !a.asking {
		a.asking = true
		n.commit.Confirm(func(res commit.ReadIndex) { a.asking, a.quorum, a.target = false, res.OK, res.Index })
	}
	return a.quorum
}

// vain says why a client waits in vain: for the end of somebody of whom nobody
// has ever heard, as far as a majority knows. That is a slip of the pen, and would
// hold at once.
func (n *Part) vain(a *awaiting) *core.Fault {
	for _, c := range a.conditions {
		if c.Kind == "gone" && !n.everHeardOf(c.Node) && n.confirmQuorum(a) && n.view.Ledger().Applied() >= a.target {
			return core.Faultf(core.CodeUnheard, "there is no member named %q, and there never was", c.Node).WithHint("hb members lists them")
		}
	}
	return nil
}

// everHeardOf reports whether somebody of this name or ID is a member, or was.
func (n *Part) everHeardOf(who string) bool {
	return len(n.view.Lookup(who)) > 0 || slices.ContainsFunc(n.view.Ledger().Tombstones(), func(t *wire.Tombstone) bool {
		return t.Name == who || core.NodeID(t.Node).String() == who
	})
}

// gone reports whether a member, by name or ID, is agreed down, has left, or was
// forgotten. One that was never agreed up is judged by this node alone. Of whom
// nobody knows yet, nothing holds.
func (n *Part) gone(who string) bool {
	return !slices.ContainsFunc(n.view.Lookup(who), func(id core.NodeID) bool {
		if m, agreed := n.view.Ledger().Member(id); agreed {
			return m.State == ledger.Up
		}
		row, ok := n.view.Table().Get(id)
		return ok && row.Living()
	}) && n.everHeardOf(who)
}

// Await is answered by an empty Last once all conditions hold at once.
type Await struct {
	request
	Conditions []Condition
}

// Condition is one thing to wait for.
type Condition struct {
	// Kind is ready, leader, quorum, members, voters, applied or gone.
	Kind string
	// N is the number for members, voters and applied.
	N uint64
	// Node is the name or ID for gone.
	Node string
}

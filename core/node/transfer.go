package node

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// transferLimit is how long `hb leader transfer` waits.
const transferLimit = 5 * time.Second

// transferring is one client that waits for another leader.
type transferring struct {
	pending
	from  core.NodeID
	limit core.Instant
}

// transfer asks the leader to hand over to a member; zero: to the best.
func (n *Node) transfer(id uint64, to core.NodeID) {
	leader := n.leader()
	if leader.id == 0 {
		n.reply(id, n.noQuorum(), true)
		return
	}
	if to == leader.id {
		n.reply(id, n.leaderView(), true)
		return
	}
	if why := n.noHeir(leader.id, to); why != nil {
		n.reply(id, why, true)
		return
	}
	if to == 0 {
		n.record(id, n.nameOf(leader.id), "asked to have another lead")
	} else {
		n.record(id, n.nameOf(to), "asked to lead")
	}
	n.wait(&transferring{pending: pending{id}, from: leader.id, limit: n.now.Add(n.timeout(transferLimit))})
	if n.replog.Leading() {
		n.transferAsked(to)
		return
	}
	n.sendTo(leader.id, &wire.Envelope{Body: &wire.Envelope_Transfer{Transfer: &wire.Transfer{To: uint64(to)}}})
}

// noHeir is why a member cannot take over from the leader, or nobody if it is zero; nil:
// it can, as far as this node knows.
func (n *Node) noHeir(leader, to core.NodeID) *core.Fault {
	if to != 0 {
		if why := n.unableToLead(to); why != "" {
			return core.Faultf(core.CodeNo, "%s %s, so it cannot lead", n.nameOf(to), why)
		}
		return nil
	}
	voters := n.replog.Voters()
	for _, raft := range voters {
		if id, ok := n.nodeOf(raft); ok && id != leader && n.unableToLead(id) == "" {
			return nil
		}
	}
	if len(voters) == 1 {
		return core.Faultf(core.CodeNo, "no other member can lead: %s is the only voter", n.nameOf(leader)).
			WithHint("a cluster of three members or more has three voters; hb voters lists them")
	}
	return core.Faultf(core.CodeNo, "no other member can lead: the other voters are down or drained").WithHint("hb voters lists them")
}

// unableToLead is what keeps a member from taking over; empty: nothing. One that is drained
// would hand over again at once.
func (n *Node) unableToLead(id core.NodeID) string {
	raft, ok := n.raftOf(id)
	m, _ := n.ledger.Member(id)
	switch {
	case !ok || n.replog.Role(raft) != "voter":
		return "is not a voter"
	case !n.answers(raft):
		return "does not answer"
	case m.GetDrained():
		return "is drained"
	}
	return ""
}

// transferAsked hands leadership over, to the given node or to the best.
func (n *Node) transferAsked(to core.NodeID) {
	raft, _ := n.raftOf(to)
	if to == 0 {
		raft = n.successor(n.self.id)
	}
	n.handOver(raft)
}

// serve answers once another member leads.
func (t *transferring) serve(n *Node) core.Instant {
	if leader := n.leader(); leader.id != 0 && leader.id != t.from {
		n.reply(t.id, n.leaderView(), true)
	} else if n.now >= t.limit {
		n.reply(t.id, core.Faultf(core.CodeTimeout, "the leader did not change within %v", transferLimit), true)
	}
	return t.limit
}

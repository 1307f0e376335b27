package lifecycle

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// transferLimit is how long `hb leader transfer` waits.
const transferLimit = 5 * time.Second

// transferring is one client that waits for another leader.
type transferring struct {
	requests.Pending
	n     *Part
	from  core.NodeID
	limit core.Instant
}

// transfer asks the leader to hand over to a member; zero: to the best.
func (n *Part) transfer(id uint64, to core.NodeID) {
	leader := n.view.Leader()
	if leader.ID == 0 {
		n.clients.Reply(id, n.commit.NoQuorum())
		return
	}
	if to == leader.ID {
		n.clients.Reply(id, n.view.LastLeaderView())
		return
	}
	if why := n.noHeir(leader.ID, to); why != nil {
		n.clients.Reply(id, why)
		return
	}
	if to == 0 {
		n.commit.Audit(id, n.view.Name(leader.ID), "asked to have another lead")
	} else {
		n.commit.Audit(id, n.view.Name(to), "asked to lead")
	}
	n.clients.Wait(&transferring{Pending: requests.Pending{ID: id}, n: n, from: leader.ID, limit: n.view.Deadline(transferLimit)})
	if n.view.Log().Leading() {
		n.HandleTransfer(to)
		return
	}
	n.out.Send(leader.ID, &wire.Envelope{Body: &wire.Envelope_Transfer{Transfer: &wire.Transfer{To: uint64(to)}}})
}

// noHeir is why a member cannot take over from the leader, or nobody if it is zero; nil:
// it can, as far as this node knows.
func (n *Part) noHeir(leader, to core.NodeID) *core.Fault {
	if to != 0 {
		if why := n.unableToLead(to); why != "" {
			return core.Faultf(core.CodeNo, "%s %s, so it cannot lead", n.view.Name(to), why)
		}
		return nil
	}
	voters := n.view.Log().Voters()
	for _, raft := range voters {
		if id, ok := n.view.NodeOf(raft); ok && id != leader && n.unableToLead(id) == "" {
			return nil
		}
	}
	if len(voters) == 1 {
		return core.Faultf(core.CodeNo, "no other member can lead: %s is the only voter", n.view.Name(leader)).
			WithHint("a cluster of three members or more has three voters; hb voters lists them")
	}
	return core.Faultf(core.CodeNo, "no other member can lead: the other voters are down or drained").WithHint("hb voters lists them")
}

// unableToLead is what keeps a member from taking over; empty: nothing. One that is drained
// would hand over again at once.
func (n *Part) unableToLead(id core.NodeID) string {
	raft, ok := n.view.RaftOf(id)
	m, _ := n.view.Ledger().Member(id)
	switch {
	case !ok || n.view.Log().Role(raft) != "voter":
		return "is not a voter"
	case !n.view.Responsive(raft):
		return "does not answer"
	case m.GetDrained():
		return "is drained"
	}
	return ""
}

// HandleTransfer hands leadership over, to the given node or to the best.
func (n *Part) HandleTransfer(to core.NodeID) {
	raft, _ := n.view.RaftOf(to)
	if to == 0 {
		raft = n.Successor(n.view.ID())
	}
	n.host.HandOver(raft)
}

// Serve answers once another member leads.
func (t *transferring) Serve() core.Instant {
	n := t.n
	if leader := n.view.Leader(); leader.ID != 0 && leader.ID != t.from {
		n.clients.Reply(t.ID, n.view.LastLeaderView())
	} else if n.view.Now() >= t.limit {
		n.clients.Reply(t.ID, core.Faultf(core.CodeTimeout, "the leader did not change within %v", transferLimit))
	}
	return t.limit
}

// TransferLeader is answered by a LeaderView of the new leader. A zero
// node lets the leader choose.
type TransferLeader struct {
	request
	To core.NodeID
}

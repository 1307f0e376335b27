package lifecycle

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// transferTimeout is how long a TransferLeader waits on a local network.
const transferTimeout = 5 * time.Second

// TransferLeader asks the leader to hand over to the member To, or to a voter of its choice
// if To is 0. The answer is the cluster.LeaderView of the next leader, even if that is not To.
type TransferLeader struct {
	request
	To core.NodeID
}

// A transferWaiter is a TransferLeader that waits for another leader.
type transferWaiter struct {
	requests.Pending
	part     *Part
	from     core.NodeID // the leader at the time of the request
	deadline core.Instant
}

// transfer checks a TransferLeader, records it in the log, and passes it to the leader.
func (p *Part) transfer(id uint64, to core.NodeID) {
	leader := p.view.Leader()
	if leader.ID == 0 {
		p.clients.Reply(id, p.commit.NoQuorum())
		return
	}
	if to == leader.ID {
		p.clients.Reply(id, p.view.LastLeaderView())
		return
	}
	if f := p.checkTransfer(leader.ID, to); f != nil {
		p.clients.Reply(id, f)
		return
	}
	if to == 0 {
		p.commit.Audit(id, p.view.Name(leader.ID), "asked to have another lead")
	} else {
		p.commit.Audit(id, p.view.Name(to), "asked to lead")
	}
	p.clients.Wait(&transferWaiter{Pending: requests.Pending{ID: id}, part: p, from: leader.ID, deadline: p.view.Deadline(transferTimeout)})
	if p.view.Log().Leading() {
		p.HandleTransfer(to)
		return
	}
	p.out.Send(leader.ID, &wire.Envelope{Body: &wire.Envelope_Transfer{Transfer: &wire.Transfer{To: uint64(to)}}})
}

// checkTransfer returns an error unless, as far as this node knows, the member to can take
// over from the leader. If to is 0, any member will do.
func (p *Part) checkTransfer(leader, to core.NodeID) *core.Fault {
	if to != 0 {
		if why := p.whyCannotLead(to); why != "" {
			return core.Faultf(core.CodeNo, "%s %s, so it cannot lead", p.view.Name(to), why)
		}
		return nil
	}
	voters := p.view.Log().Voters()
	for _, raft := range voters {
		if id, ok := p.view.NodeOf(raft); ok && id != leader && p.whyCannotLead(id) == "" {
			return nil
		}
	}
	if len(voters) == 1 {
		return core.Faultf(core.CodeNo, "no other member can lead: %s is the only voter", p.view.Name(leader)).
			WithHint("a cluster of three members or more has three voters; hb voters lists them")
	}
	return core.Faultf(core.CodeNo, "no other member can lead: the other voters are down or drained").WithHint("hb voters lists them")
}

// whyCannotLead returns why a member cannot take over, or "" if it can. A drained member
// cannot, because it would step aside at once.
func (p *Part) whyCannotLead(id core.NodeID) string {
	raft, ok := p.view.RaftOf(id)
	m, _ := p.view.Ledger().Directory().Member(id)
	switch {
	case !ok || p.view.Log().Role(raft) != "voter":
		return "is not a voter"
	case !p.view.Responsive(raft):
		return "does not answer"
	case m.GetDrained():
		return "is drained"
	}
	return ""
}

// HandleTransfer hands leadership to a member, or to the Successor if to is 0.
func (p *Part) HandleTransfer(to core.NodeID) {
	raft, _ := p.view.RaftOf(to)
	if to == 0 {
		raft = p.Successor(p.view.ID())
	}
	p.host.HandOver(raft)
}

// Serve answers once another member leads or the deadline has passed.
func (t *transferWaiter) Serve() core.Instant {
	p := t.part
	if leader := p.view.Leader(); leader.ID != 0 && leader.ID != t.from {
		p.clients.Reply(t.ID, p.view.LastLeaderView())
	} else if p.view.Now() >= t.deadline {
		p.clients.Reply(t.ID, core.Faultf(core.CodeTimeout, "the leader did not change within %v", transferTimeout))
	}
	return t.deadline
}

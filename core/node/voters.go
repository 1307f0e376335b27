package node

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/wire"
)

// SetVoters says how many members shall vote; answered by a VotersView once
// the log has it. The change itself may still be under way.
type SetVoters struct {
	requests.Base
	Target int
}

// SetVote says whether a member shall vote; answered like SetVoters.
type SetVote struct {
	requests.Base
	Node core.NodeID
	Vote ledger.Vote
}

// setVoters puts in the log how many shall vote.
func (n *Node) setVoters(id uint64, q SetVoters) {
	n.wish(id, &wire.Command{Body: &wire.Command_SetVoters{SetVoters: &wire.SetVoters{Target: uint32(q.Target)}}})
}

// setVote puts in the log who shall vote.
func (n *Node) setVote(id uint64, q SetVote) {
	if f := n.whyNotVote(q); f != nil {
		n.clients.Reply(id, f)
		return
	}
	n.wish(id, &wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: uint64(q.Node), Vote: uint32(q.Vote)}}})
}

// wish proposes something about the voters, and answers with what follows from
// it once it is applied here.
func (n *Node) wish(id uint64, c *wire.Command) {
	n.commit.ProposeFor(id, c, func(commit.Result) {
		n.commit.ReadFor(id, func() { n.status.Handle(id, status.GetVoters{}) })
	})
}

// whyNotVote is the reason to refuse a wish about a vote; nil for none.
func (n *Node) whyNotVote(q SetVote) *core.Fault {
	m, known := n.ledger.Member(q.Node)
	if !known || m.State == ledger.Left {
		return core.Faultf(core.CodeUnheard, "the replicated log has no member %s", n.view.Name(q.Node)).WithHint("hb voters list shows the members")
	}
	voters := n.replog.Voters()
	votes := cluster.IsVoter(n.replog.Role(core.RaftID(m.Row.Raft)))
	switch {
	case q.Vote == ledger.VoteWanted && m.State != ledger.Up:
		return core.Faultf(core.CodeNo, "%s is down, so it cannot vote", m.Row.Name)
	case q.Vote < ledger.VoteUnwanted || !votes || n.view.EligibleVoters(q.Node) >= len(voters):
		return nil
	case len(voters) == 1 && n.view.EligibleVoters(q.Node) == 0:
		return core.Faultf(core.CodeNo, "%s is the only member that can vote", m.Row.Name).
			WithHint("a cluster needs at least one voter: let another member join first")
	case q.Vote == ledger.VoteUnwanted:
		left := n.view.EligibleVoters(q.Node)
		left -= (left + 1) % 2
		return core.Faultf(core.CodeNo, "no other member can take the vote of %s: of %d voters only %d would be left", m.Row.Name, len(voters), max(left, 1)).
			WithHint("let another member join first, or use --force")
	}
	return nil
}

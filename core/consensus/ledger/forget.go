package ledger

import (
	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// reasonForgotten is why a member is left that hb forget took out.
const reasonForgotten = "forgotten"

// forgetWithToken forgets a member, and revokes the token that it came by: it knows
// that, and so does whoever has its disk or its history.
func (s *State) forgetWithToken(o *Outcome, c *wire.Forget) {
	if c.GetLapsed() {
		s.lapse(o, c)
		return
	}
	token := s.authority.Find(core.NodeID(c.GetNode())).GetToken()
	s.forgetMember(o, c)
	if o.Verdict == nil && len(token) > 0 && s.features >= core.FeaturesForgetToken {
		s.authority.RevokeToken(token)
	}
}

// forgetMember makes a member one that has left and can never come back. What is up
// is not forgotten by mistake. A machine that was let in but has not started has instance 0.
func (s *State) forgetMember(o *Outcome, c *wire.Forget) {
	id := core.NodeID(c.GetNode())
	old, known := s.directory.Member(id)
	if admitted, ok := s.authority.Admitted(id); ok && !known && s.features >= core.FeaturesPending {
		old, known = &wire.Agreed{Row: &wire.Row{Id: c.Node, Name: admitted.Name, Pool: admitted.Worker.GetPool()}}, true
		old.Drained, old.Vote = admitted.Inherited.GetDrained(), admitted.Inherited.GetVote()
	}
	switch _, buried := s.directory.Forgotten(id); {
	case buried:
		return
	case !known:
		o.Verdict = refuse(core.CodeUnheard, "no member has the ID %v", id)
		return
	case old.Row.Instance != c.Instance:
		o.Verdict = refuse(core.CodeBusy, "%s has restarted in the meantime", old.Row.Name)
		return
	case old.State == directory.Up && !c.Force:
		o.Verdict = refuse(core.CodeNo, "the members agree that %s is up", old.Row.Name)
		o.Verdict.Hint = "to remove a running member, type hb leave there; if it has just failed, try again in a moment"
		return
	}
	t := &wire.Tombstone{Node: c.Node, Raft: old.Row.Raft, Name: old.Row.Name, Index: s.applied, Pool: old.Row.Pool, Token: s.tokenToRemember(id)}
	if c.Lapsed && s.features >= core.FeaturesRejoin {
		t.Settings = settingsOf(old)
	}
	s.directory.AddTombstone(s.features, t)
	s.depart(o, old.Row, reasonForgotten)
	s.directory.PruneLeft(s.features, s.bounds.left)
}

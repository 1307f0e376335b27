package node

import (
	"testing"

	"hb/core/wire"
)

// The leader may die with the answer that a member has left. Nobody takes anything
// else from that member, but this it is told again.
func TestWhoHasLeftIsToldSoAgain(t *testing.T) {
	s := crowded(t)
	goodbye := func(reason string) *wire.Command {
		return &wire.Command{Proposer: uint64(aMember), Id: 7, Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{
			Ids: []uint64{uint64(aMember)}, Instances: []uint32{1}, Reason: reason,
		}}}
	}
	s.n.ledger.Apply(s.n.ledger.Applied()+1, &wire.Entry{Commands: []*wire.Command{goodbye(reasonLeft)}})
	ask := func(c *wire.Command) int {
		s.frames = nil
		s.frame(&wire.Envelope{From: uint64(aMember), Instance: 1, Cluster: s.n.self.Cluster[:], Body: &wire.Envelope_Propose{Propose: &wire.Propose{Id: c.Id, Command: c}}})
		answers := sent[*wire.Envelope_Proposed](s)
		for _, e := range answers {
			if p := e.GetProposed(); p.Id != c.Id || p.Verdict != nil || p.Index == 0 {
				t.Errorf("it is answered %v", p)
			}
		}
		return len(answers)
	}
	if n := ask(goodbye(reasonLeft)); n != 1 {
		t.Errorf("a goodbye is answered %d times", n)
	}
	if n := ask(goodbye(reasonShutdown)); n != 0 {
		t.Errorf("another command is answered %d times", n)
	}
}

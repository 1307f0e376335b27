package node

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/node/status"
	"hb/core/wire"
)

func TestBelowLevel7AMachineThatHasNotStartedIsListedButNotForgotten(t *testing.T) {
	s, _ := charteredAt(t, 90*24*time.Hour, core.FeaturesPending-1)
	s.one(admitOf(42, "n2"))
	before := s.n.ledger.Applied()
	if f := s.fault(Forget{Node: 42}, core.CodeBusy); !strings.Contains(f.Hint, "upgrade") || s.n.ledger.Applied() != before {
		t.Errorf("%v; the log has grown from %d to %d", f, before, s.n.ledger.Applied())
	}
	if v := s.one(status.GetMembers{}).(status.MembersView); len(v.Members) != 1 || len(v.Pending) != 1 || v.Pending[0].Name != "n2" {
		t.Errorf("got %+v", v)
	}
}

func TestAMachineThatOnlyGossipHasSeenIsForgottenOnlyByForce(t *testing.T) {
	s, _ := chartered(t, 90*24*time.Hour)
	s.one(admitOf(42, "n2"))
	// Its hb is too old, so the log does not take its row.
	row := member.Row{ID: 42, Raft: 43, Name: "n2", Addr: netip.MustParseAddrPort("10.0.0.2:7117"), Instance: 1, Status: core.Alive}
	s.n.memberships.Do(s.now, membership.Rows{Rows: []*wire.Row{member.ToWire(s.now, row)}})
	if v := s.one(status.GetMembers{}).(status.MembersView); len(v.Members) != 2 || len(v.Pending) != 0 {
		t.Errorf("got %+v", v)
	}
	if f := s.fault(Forget{Node: 42}, core.CodeNo); f.Message != "n2 is alive" {
		t.Errorf("got %v", f)
	}
	if v := s.one(Forget{Node: 42, Force: true}); v != nil {
		t.Fatalf("got %v", v)
	}
	if v := s.one(status.Get{}).(status.View); v.Members != 1 {
		t.Errorf("%d members are counted", v.Members)
	}
}

package node

import (
	"math"
	"net/netip"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestPathsToManySilentNewcomersAreSoughtInTurn(t *testing.T) {
	const newcomers = 40
	s := crowded(t)
	clear(s.n.unmet)
	for i := range uint64(newcomers) {
		s.n.unmet[core.NodeID(1+i*(math.MaxUint64/newcomers))] = &unmet{first: s.n.now}
	}
	sought := map[core.NodeID]bool{}
	for range 2 * newcomers / soughtAtOnce {
		s.n.now = s.n.now.Add(soughtFor)
		ids := s.n.silentNewcomers()
		if len(ids) != soughtAtOnce {
			t.Fatalf("%d are sought at once, want %d", len(ids), soughtAtOnce)
		}
		for _, id := range ids {
			sought[id] = true
		}
	}
	if len(sought) != newcomers {
		t.Errorf("%d of %d newcomers were sought", len(sought), newcomers)
	}
}

func TestATableIsAnsweredOnItsOwnStream(t *testing.T) {
	s := crowded(t)
	asker, _ := s.n.paths.MemberAt(netip.MustParseAddrPort("10.0.0.2:7117"))
	data := wire.EncodeEnvelope(&wire.Envelope{
		From: uint64(asker.ID), Instance: 1, Cluster: s.n.self.Cluster[:],
		Body: &wire.Envelope_Rows{Rows: &wire.Rows{Reply: true}},
	})
	from := netip.MustParseAddrPort("10.0.0.2:40000")
	c, _ := s.n.ledger.Authority().Credential(asker.ID)
	for _, f := range s.n.Step(s.now, Frame{From: from, Peer: asker.ID, Key: [32]byte(c.SignKey), Data: data}) {
		if answer, is := f.(SendFrame); is && answer.On == from {
			return
		}
	}
	t.Error("no answer was sent on the stream of the question")
}

func TestALeaderThatWasPutDownAsUnreachablePutsItselfUp(t *testing.T) {
	n := crowded(t).n
	own := n.membership.Table().Self()
	logged := &wire.Agreed{State: "down", Reason: "unreachable", Row: &wire.Row{Instance: uint32(own.Instance)}}
	if !n.stale(logged, own) {
		t.Error("it waits for a path to itself")
	}
}

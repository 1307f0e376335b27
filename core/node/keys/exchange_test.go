package keys

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/part/parttest"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// recipients returns to whom the frames with a body of type B were sent.
func recipients[B any](s *scene) (ids []core.NodeID) {
	for _, f := range parttest.Sent[B](s.Cluster) {
		ids = append(ids, f.To)
	}
	return ids
}

func TestANodeWithoutTheNewestKeyAsksOneMemberASecond(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2, 3)
	s.Pass(2500 * time.Millisecond)
	s.wrapForSelf()
	s.Pass(2 * time.Second)
	if got := recipients[*wire.Envelope_KeyAsk](s); !slices.Equal(got, []core.NodeID{2, 3, 2}) {
		t.Errorf("asked %v, want 2, 3, 2", got)
	}
}

func TestAFloodOfUnknownGenerationsLeadsToOneQuestionASecond(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(1, 2, 3)
	s.part.SawUnknownGeneration(seal.Header{From: 2, Generation: 1}) // not a later one
	for range 25 {
		s.part.SawUnknownGeneration(seal.Header{From: 3, Generation: 2})
		s.Pass(100 * time.Millisecond)
	}
	if got := recipients[*wire.Envelope_KeyAsk](s); !slices.Equal(got, []core.NodeID{3, 2, 3}) {
		t.Errorf("asked %v, want 3, 2, 3", got)
	}
}

func TestOnlyAnAdmittedMemberThatLacksTheKeyGetsItAndAtMostTwiceASecond(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(1, 2, 3)
	for range 10 {
		s.part.HandleKeyAsk(2, &wire.KeyAsk{Generation: 1})
		s.part.HandleKeyAsk(3, &wire.KeyAsk{})
		s.part.HandleKeyAsk(4, &wire.KeyAsk{})
		s.Pass(100 * time.Millisecond)
	}
	if got := recipients[*wire.Envelope_KeyGiven](s); !slices.Equal(got, []core.NodeID{3, 3}) {
		t.Fatalf("answered %v, want 3, 3", got)
	}
	if m := s.Frames[0].GetKeyGiven(); !bytes.Equal(m.Sealed, s.wraps(1, 3)[0].Sealed) || m.Commit != s.Ledger.Applied() {
		t.Errorf("sent %v", m)
	}
}

func TestAFollowerWrapsTheKeyForALeaderThatAsksForIt(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(1, 3)
	s.part.HandleKeyAsk(2, &wire.KeyAsk{})
	sent := parttest.Sent[*wire.Envelope_Propose](s.Cluster)
	if len(sent) != 1 {
		t.Fatalf("%d proposals, want 1", len(sent))
	}
	s.apply(sent[0].GetPropose().Command)
	s.wantKey(1, "", 1, 2, 3)
}

func TestAKeyIsTakenOnlyFromTheMemberThatWasAsked(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2, 3) // the node asks member 2
	m := &wire.KeyGiven{Generation: 1, Sealed: s.wraps(1, 1)[0].Sealed, Commit: 9}
	s.part.HandleKeyGiven(3, m)
	s.wantRing(0, 0)
	s.part.HandleKeyGiven(2, m)
	s.wantRing(1, 0)
	s.Pass(maxKeyWait)
	s.part.HandleKeyGiven(2, m)
	if !slices.Equal(s.fetched, []uint64{9, 9}) {
		t.Errorf("fetched the log to %v, want twice to 9, and not for the late answer", s.fetched)
	}
}

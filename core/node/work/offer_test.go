package work_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func (f *fixture) offer(name string) {
	f.Self.Offer = &wire.Offer{Tasks: []*wire.Definition{{Name: name}}}
	f.part.Reconfigured(2)
	f.Settle()
}

func TestAnOfferThatChangesInFlightIsProposedAfterTheFirst(t *testing.T) {
	f := newFixture(t, 1)
	f.NoQuorum = true
	f.offer("a")
	f.offer("b")
	if open, _ := f.Commit.Pending(); open != 1 || f.part.OfferCommitted() {
		t.Fatalf("%d open proposals, OfferCommitted = %t", open, f.part.OfferCommitted())
	}
	f.NoQuorum = false
	f.Settle()
	if len(f.Committed) != 2 || f.Committed[1].GetOffer().Tasks[0].Name != "b" || !f.part.OfferCommitted() {
		t.Errorf("committed %v, OfferCommitted = %t", f.Committed, f.part.OfferCommitted())
	}
}

func TestARefusedOfferIsLoggedAndRepeatedEverySecond(t *testing.T) {
	f := newFixture(t, 1)
	f.Screen = func(c *wire.Command) { f.Commit.Reject(c, core.Faultf(core.CodeDenied, "not now")) }
	f.offer("a")
	f.Pass(2500 * time.Millisecond)
	if len(f.Lines) != 3 || !strings.HasSuffix(f.Lines[0], ": not now") || f.part.Next().Sub(f.Now) != 500*time.Millisecond {
		t.Fatalf("log %q, Next in %v", f.Lines, f.part.Next().Sub(f.Now))
	}
	f.Screen = nil
	f.Pass(3 * time.Second)
	if len(f.Committed) != 1 || !f.part.OfferCommitted() {
		t.Errorf("committed %v, OfferCommitted = %t", f.Committed, f.part.OfferCommitted())
	}
}

func TestALeavingNodeProposesNoOffer(t *testing.T) {
	f := newFixture(t, 1)
	f.leaving = true
	f.offer("a")
	if len(f.Committed) != 0 {
		t.Errorf("committed %v", f.Committed)
	}
}

func TestAnOversizedOfferLeavesAMarkAndTheEarlierTasks(t *testing.T) {
	f := newFixture(t, 1)
	for i, name := range []string{"a", strings.Repeat("x", 64), "a"} {
		f.Self.Offer = &wire.Offer{Tasks: slices.Repeat([]*wire.Definition{{Name: name}}, len(name)*len(name))}
		f.part.Reconfigured(2)
		f.Pass(3 * time.Second)
		if m, _ := f.View.Ledger().Directory().Member(1); len(f.Committed) != i+1 || ledger.WasRefused(m.Offer) != (i == 1) || m.Offer.Tasks[0].Name != "a" {
			t.Errorf("offer %d: the ledger has %v after %d commands", i, m.Offer, len(f.Committed))
		}
	}
}

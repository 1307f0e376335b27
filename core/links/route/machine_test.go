package route

import (
	"slices"
	"testing"
	"time"

	"hb/core"
)

const peer core.NodeID = 9

// rig runs a machine against a network on which the paths in open answer at once.
type rig struct {
	*testing.T
	m       *Machine
	now     core.Instant
	open    []core.NodeID // relays that work; 0: the direct link
	alive   bool
	probes  int
	backs   int
	redials int
}

func newRig(t *testing.T, open ...core.NodeID) *rig {
	r := &rig{T: t, now: core.Instant(time.Hour), open: open, alive: true}
	r.m = New(Options{
		Relays: func(core.NodeID) []core.NodeID { return []core.NodeID{1, 2, 3, 4, 5, 6, 7} },
		Alive:  func(core.NodeID) bool { return r.alive },
		Needed: func(core.NodeID) bool { return false },
		RTT:    func(core.NodeID) time.Duration { return 0 },
	})
	return r
}

func (r *rig) step(ev Event) {
	for _, f := range slices.Clone(r.m.Step(r.now, ev)) {
		switch f := f.(type) {
		case Probe:
			if r.probes++; slices.Contains(r.open, f.Via) {
				r.step(Answered{Peer: f.Peer, Nonce: f.Nonce})
			}
		case Redial:
			r.redials++
		case DialBack:
			r.backs++
		}
	}
}

// pass lets time pass; with use, a frame is sent now and then.
func (r *rig) pass(d time.Duration, use bool) {
	end := r.now.Add(d)
	for r.m.Next() <= end {
		if r.now = max(r.now, r.m.Next()); use {
			r.m.Use(r.now, peer)
		}
		r.step(Tick{})
	}
	r.now = end
}

func (r *rig) breakLink() {
	r.m.Use(r.now, peer)
	r.step(Trouble{Peer: peer})
}

func (r *rig) want(links ...Link) {
	r.Helper()
	if got := r.m.Broken(); !slices.Equal(got, links) {
		r.Fatalf("broken links are %+v, want %+v", got, links)
	}
}

func TestALinkWithoutTroubleIsNotProbed(t *testing.T) {
	r := newRig(t, 0)
	r.m.Use(r.now, peer)
	if r.pass(time.Hour, true); r.probes != 0 || r.m.Next() != core.Never {
		t.Errorf("%d probes, next tick at %v", r.probes, r.m.Next())
	}
}

func TestTroubleOnALinkThatAnswersCostsOneProbe(t *testing.T) {
	r := newRig(t, 0, 1)
	r.breakLink()
	if r.pass(time.Minute, true); r.probes != 1 || r.m.Via(peer) != 0 {
		t.Errorf("%d probes, via %v", r.probes, r.m.Via(peer))
	}
	r.want()
}

func TestTroubleWithAPeerThatIsNotInUseIsIgnored(t *testing.T) {
	r := newRig(t, 1)
	r.step(Undialled{Peer: peer, Call: 5})
	if r.pass(time.Minute, false); r.probes != 0 || r.backs != 1 {
		t.Errorf("%d probes, %d requests to dial back", r.probes, r.backs)
	}
}

func TestEveryRelayIsTriedInTurn(t *testing.T) {
	r := newRig(t, 7)
	r.breakLink()
	r.pass(3*time.Second, true)
	r.want(Link{Peer: peer, Via: 7})
}

func TestABrokenRelayIsReplacedAndTheDirectLinkPreferred(t *testing.T) {
	r := newRig(t, 2)
	r.breakLink()
	r.pass(time.Second, true)
	r.want(Link{Peer: peer, Via: 2})
	r.open = []core.NodeID{3}
	r.pass(10*time.Second, true)
	r.want(Link{Peer: peer, Via: 3})
	r.open = []core.NodeID{0, 3}
	r.pass(relayedEvery, true)
	r.want(Link{Peer: peer, Via: 3}) // one answer is not enough
	r.pass(relayedEvery, true)
	r.want()
}

func TestASearchWithoutResultIsReportedAndEndsWithItsUse(t *testing.T) {
	r := newRig(t)
	r.breakLink()
	r.pass(4*time.Second, true)
	r.want(Link{Peer: peer})
	if got := r.m.Unreachable(r.now, peer); got != 4*time.Second {
		t.Errorf("unreachable for %v", got)
	}
	r.pass(2*keepUnused, false)
	if r.want(); r.m.Next() != core.Never {
		t.Errorf("next tick at %v", r.m.Next())
	}
}

func TestTheSearchForADeadPeerSlowsDown(t *testing.T) {
	r := newRig(t)
	r.alive = false
	r.breakLink()
	r.pass(time.Minute, true)
	r.probes = 0
	if r.pass(time.Minute, true); r.probes > 6*(1+relaysAtOnce) {
		t.Errorf("%d probes in a minute", r.probes)
	}
}

func TestAnAnswerToAProbeFromBeforeTheTroubleProvesNothing(t *testing.T) {
	r := newRig(t)
	old := r.m.Step(r.now, Recheck{Peer: peer})[0].(Probe)
	r.pass(time.Second, false)
	r.breakLink()
	if r.step(Answered{Peer: peer, Nonce: old.Nonce}); r.m.Unreachable(r.now, peer) == 0 {
		t.Error("the search has ended")
	}
}

func TestALinkThatPassesOnlyStreamsIsReportedUntilADatagramComes(t *testing.T) {
	r := newRig(t, 0)
	for range 6 {
		r.m.Use(r.now, peer)
		r.m.ExpectDatagram(r.now, peer)
		r.pass(time.Second, true)
	}
	r.want(Link{Peer: peer, UDPOnly: true})
	r.m.GotDatagram(r.now, peer)
	r.pass(0, true)
	r.want()
}

func TestASearchAllowsForLongLinksToAPeerThatWasNeverMeasured(t *testing.T) {
	const far, relay core.NodeID = 7, 8
	yes := func(core.NodeID) bool { return true }
	m := New(Options{
		Relays: func(core.NodeID) []core.NodeID { return []core.NodeID{relay} },
		Alive:  yes,
		Needed: yes,
		RTT: func(id core.NodeID) time.Duration {
			return map[core.NodeID]time.Duration{relay: 250 * time.Millisecond}[id]
		},
	})
	start := core.Instant(time.Second)
	m.Use(start, far)
	m.Step(start, Trouble{Peer: far})
	m.Step(m.Next(), Tick{})
	if got := m.Unreachable(start.Add(4*time.Second), far); got != time.Second {
		t.Errorf("after 4s it is unreachable for %v, want 1s: a tunnel takes 3s to open", got)
	}
}

func TestNoRelayIsTriedForASlowPeer(t *testing.T) {
	r := newRig(t, 1)
	r.breakLink()
	r.step(Dialled{Peer: peer})
	if r.pass(slowPeerPatience-time.Millisecond, true); r.m.Via(peer) != 0 {
		t.Fatal("a relay is used although the peer's host has accepted a connection")
	}
	r.step(Dialled{Peer: peer}) // a link may pass dials and nothing else
	r.pass(3*searchMost, true)
	r.want(Link{Peer: peer, Via: 1})
}

func TestAHandshakeThatFailedBeforeTheSearchEndsThePatience(t *testing.T) {
	r := newRig(t, 1)
	r.m.Use(r.now, peer)
	r.step(Dialled{Peer: peer})
	r.pass(5*time.Second, true)
	r.breakLink()
	r.step(Dialled{Peer: peer})
	r.pass(time.Second, true)
	r.want(Link{Peer: peer, Via: 1})
}

func TestTroubleEndsThePatienceWithASlowPeer(t *testing.T) {
	r := newRig(t, 1)
	r.breakLink()
	r.step(Dialled{Peer: peer})
	r.step(Trouble{Peer: peer})
	r.pass(time.Second, true)
	r.want(Link{Peer: peer, Via: 1})
}

func TestARelayedProbeHasOnlyItsOwnRelayTried(t *testing.T) {
	for relay, want := range map[core.NodeID]core.NodeID{5: 5, 6: 0} {
		r := newRig(t, 1, 5)
		r.m.Use(r.now, peer)
		r.step(Asked{Peer: peer, Via: relay})
		if r.pass(time.Second, true); r.m.Via(peer) != want {
			t.Errorf("asked through %v: uses relay %v, want %v", relay, r.m.Via(peer), want)
		}
	}
}

func TestManySearchesTryOneRelayEach(t *testing.T) {
	const peers = 50
	r := newRig(t)
	for id := range core.NodeID(peers) {
		r.m.Use(r.now, 100+id)
		r.step(Trouble{Peer: 100 + id})
	}
	r.probes = 0
	if r.pass(directPatience, false); r.probes != 2*peers {
		t.Errorf("%d probes in one round, want a direct and a relayed one for each of %d peers", r.probes, peers)
	}
}

func TestTheRelayThatThePeerUsesIsTriedThoughItIsNoCandidate(t *testing.T) {
	const relay = 50
	r := newRig(t, relay)
	r.breakLink()
	for range 2 {
		r.step(Asked{Peer: peer, Via: relay})
		r.pass(time.Second, true)
	}
	r.want(Link{Peer: peer, Via: relay})
}

func TestProbesThatWaitedForAHandshakeAreNoRoundTrips(t *testing.T) {
	r := newRig(t)
	r.m.opt.Relays = func(core.NodeID) []core.NodeID { return []core.NodeID{1} }
	r.breakLink()
	r.pass(4*time.Second, true)
	for _, sent := range slices.Clone(r.m.paths[peer].open) {
		if sent.via == 1 {
			r.step(Answered{Peer: peer, Nonce: sent.nonce})
		}
	}
	if r.want(Link{Peer: peer, Via: 1}); r.m.RTT(peer) != 0 {
		t.Errorf("the round trip is %v", r.m.RTT(peer))
	}
}

func TestSearchSurvivesARestartOnlyIfThePeerIsInUse(t *testing.T) {
	for _, use := range []bool{false, true} {
		r := newRig(t)
		r.breakLink()
		r.pass(10*time.Second, use)
		r.probes = 0
		r.step(Restarted{Peer: peer})
		if r.pass(10*time.Second, use); (r.probes > 0) != use {
			t.Errorf("in use %v: %d probes after the restart", use, r.probes)
		}
	}
}

func TestRelaysAreTriedOnlyWhileThePeerIsInUse(t *testing.T) {
	r := newRig(t)
	r.breakLink()
	r.pass(inUse, false)
	r.open = []core.NodeID{1}
	if r.pass(20*time.Second, false); r.m.Via(peer) != 0 {
		t.Error("a relay was tried for an unused peer")
	}
	if r.pass(20*time.Second, true); r.m.Via(peer) != 1 {
		t.Error("no relay was found once the peer was used again")
	}
}

// If two members search for each other, each probe of one calls forth a probe of the other. Those must
// not push each other out of the list of open probes, or no answer would ever count.
func TestABacklogOfThePeersProbesDoesNotProlongASearch(t *testing.T) {
	for _, via := range []core.NodeID{0, 1} {
		r := newRig(t)
		r.breakLink()
		r.pass(4*time.Second, true)
		var probes []Probe
		for range 100 {
			for _, f := range r.m.Step(r.now, Asked{Peer: peer, Via: via}) {
				if probe, ok := f.(Probe); ok {
					probes = append(probes, probe)
				}
			}
		}
		r.step(Answered{Peer: peer, Nonce: probes[0].Nonce})
		if r.m.Unreachable(r.now, peer) != 0 {
			t.Errorf("via %v: the peer is unreachable after it has answered the first of %d probes", via, len(probes))
		}
	}
}

func TestARelayedProbeIsFollowedAtOnceIfTheLinkHasStalledHereToo(t *testing.T) {
	for _, stalled := range []bool{true, false} {
		r := newRig(t, 5)
		r.m.Use(r.now, peer)
		if stalled {
			r.breakLink()
		}
		r.step(Asked{Peer: peer, Via: 5})
		r.step(Asked{Peer: peer, Via: 5})
		if relayed := r.m.Via(peer) == 5; relayed != stalled {
			t.Errorf("stalled: %v, but uses the relay: %v", stalled, relayed)
		}
	}
}

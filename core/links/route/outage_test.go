package route

import (
	"slices"
	"testing"
	"time"

	"hb/core"
)

func (r *rig) hear() {
	if r.m.Hear(r.now, peer) {
		r.step(Returned{Peer: peer})
	}
}

func TestOnlyAPeerThatWasSilentIsDialledAnew(t *testing.T) {
	r := newRig(t)
	r.m.Use(r.now, peer)
	for range 100 { // datagrams pass, and streams do not
		r.hear()
		r.breakLink()
		r.pass(100*time.Millisecond, true)
	}
	r.pass(5*time.Second, true)
	r.open = []core.NodeID{0}
	r.hear()
	if down := r.m.Unreachable(r.now, peer); r.redials != 1 || down != 0 {
		t.Errorf("%d redials, unreachable for %v; want one, and the link back at once", r.redials, down)
	}
}

func TestARelayThatWonTheRaceAfterAnOutageIsLeftAtOnce(t *testing.T) {
	r := newRig(t)
	r.breakLink()
	r.pass(5*time.Second, true)
	r.hear()
	direct := r.lastNonce()
	r.open = []core.NodeID{2}
	r.step(Asked{Peer: peer, Via: 2})
	r.want(Link{Peer: peer, Via: 2})
	r.step(Answered{Peer: peer, Nonce: direct})
	r.want()
}

func TestASilentRelayIsLeftAtOnce(t *testing.T) {
	r := newRig(t, 2)
	r.breakLink()
	r.pass(time.Second, true)
	r.want(Link{Peer: peer, Via: 2})
	r.open = []core.NodeID{0}
	r.step(Silent{Relay: 2})
	r.want()
}

func TestTheLateAnswersOfAStoppedPeerAreNoRoundTrips(t *testing.T) {
	r := newRig(t, 0)
	r.step(Watch{Peers: []core.NodeID{peer}})
	r.pass(time.Minute, true)
	r.open = nil
	answered := r.lastNonce()
	r.pass(time.Minute, true)
	last := r.lastNonce()
	for nonce := answered + 1; nonce <= last; nonce++ {
		r.step(Answered{Peer: peer, Nonce: nonce})
	}
	if got := r.m.RTT(peer); got != 0 {
		t.Errorf("the round trip is %v, want 0 as before", got)
	}
}

func TestARoundTripOfMoreThanASecondIsMeasured(t *testing.T) {
	const trip = 1500 * time.Millisecond
	r := newRig(t)
	r.step(Watch{Peers: []core.NodeID{peer}})
	r.pass(watchFirst+trip, true)
	for nonce := uint64(1); nonce <= 3; nonce++ {
		r.step(Answered{Peer: peer, Nonce: nonce})
		r.pass(searchFirst, true)
	}
	if got := r.m.RTT(peer); got != trip {
		t.Errorf("the round trip is %v, want %v", got, trip)
	}
}

func TestAPingThatWaitedForAStoppedPeerIsNoLongLink(t *testing.T) {
	r := newRig(t)
	r.m.opt.RTT = func(core.NodeID) time.Duration { return time.Second }
	p := r.m.path(peer)
	p.watched = true
	p.samples.add(r.now, r.now.Add(time.Millisecond))
	if got := r.m.RTT(peer); got != time.Millisecond {
		t.Errorf("RTT = %v, want the %v of the stream", got, time.Millisecond)
	}
}

// lastNonce returns the nonce of the latest probe. It uses the next one up.
func (r *rig) lastNonce() uint64 { return r.m.opt.Tickets.Next() - 1 }

func TestAPeerThatWasDeafIsDialledAnewWhenItsProbeArrives(t *testing.T) {
	r := newRig(t)
	r.m.Use(r.now, peer)
	for range 40 {
		r.hear()
		r.breakLink()
		r.pass(100*time.Millisecond, true)
	}
	r.step(Asked{Peer: peer})
	r.step(Asked{Peer: peer})
	if r.redials != 1 {
		t.Errorf("%d redials, want 1", r.redials)
	}
}

// Two members can prompt each other's searches without end, and the quicker relay wins each of them.
func TestSearchesKeepNoSlowerDirectLinkOutOfUse(t *testing.T) {
	r := newRig(t, 2)
	r.breakLink()
	r.pass(time.Second, true)
	r.want(Link{Peer: peer, Via: 2})
	for range returnAfter {
		r.step(Silent{Relay: 2})
		direct := r.m.paths[peer].open[len(r.m.paths[peer].open)-1]
		r.pass(50*time.Millisecond, true)
		r.step(Answered{Peer: peer, Nonce: direct.nonce})
	}
	r.want()
}

// After an outage, a new connection answers first, and the old one delivers its probes one by one.
func TestProbesThatWereOvertakenAreNoRoundTrips(t *testing.T) {
	r := newRig(t)
	r.step(Watch{Peers: []core.NodeID{peer}})
	r.breakLink()
	r.pass(6*time.Second, true)
	stalled := slices.Clone(r.m.paths[peer].open)
	r.open = []core.NodeID{0}
	r.hear()
	for _, probe := range stalled {
		r.now = r.now.Add(600 * time.Millisecond)
		r.step(Answered{Peer: peer, Nonce: probe.nonce})
	}
	if got := r.m.RTT(peer); got != 0 {
		t.Errorf("round trip %v, want 0", got)
	}
}

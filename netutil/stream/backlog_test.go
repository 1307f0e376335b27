package stream

import (
	"net/netip"
	"testing"

	"hb/netutil/nettest"
)

func TestACopyIsDroppedOnlyWhileTheFirstWaits(t *testing.T) {
	a := newAuthority(t)
	at, got := serveClogged(t, a.guard(t, 2))
	p, _ := guardedPool(t, a.guard(t, 1))
	// drops reports whether the pool drops a frame.
	drops := func(id uint64) bool {
		queued := func() int {
			p.mu.Lock()
			defer p.mu.Unlock()
			return p.peers[at].bytes
		}
		before := queued()
		p.QueueOnce(at, PeerKey{}, id, []byte("copy"))
		return queued() == before
	}
	for range 2 {
		p.QueueOnce(at, PeerKey{}, 1, []byte("first"))
		p.Flush()
		wantFrame(t, got, "first")
	}
	for range 20 {
		p.Send(at, make([]byte, 1<<20))
	}
	wantFrame(t, got, "large")
	nettest.Eventually(t, "a copy is dropped", func() bool { return drops(2) })
	for _, id := range []uint64{0, 0, 1, 3} {
		if drops(id) {
			t.Errorf("the frame with the ID %d is dropped, but no copy of it waits", id)
		}
	}
}

func TestAQueueThatAdvancesSlowlyIsReported(t *testing.T) {
	a := newAuthority(t)
	read := make(chan struct{})
	peer := serveGuarded(t, Incoming{Guard: a.guard(t, 2), Deliver: func(Arrival) bool {
		select {
		case <-read:
			return true
		case <-t.Context().Done():
			return false
		}
	}})
	p, _ := guardedPool(t, a.guard(t, 1))
	reported := false
	p.OnBacklog(func(to netip.AddrPort) { reported = to == peer.at })
	for range 7000 {
		p.Send(peer.at, make([]byte, 4<<10))
	}
	nettest.Eventually(t, "the backlog is reported", func() bool {
		p.QueueOnce(peer.at, PeerKey{}, 1, []byte("grant"))
		read <- struct{}{}
		return reported
	})
}

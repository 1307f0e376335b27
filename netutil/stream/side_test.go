package stream

import (
	"bytes"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"hb/netutil/nettest"
)

// serveClogged returns a peer at which a stream stands still from its first large frame on. It
// reports that frame as "large".
func serveClogged(t *testing.T, g *Guard) (netip.AddrPort, <-chan Arrival) {
	got := make(chan Arrival, 10)
	peer := serveGuarded(t, Incoming{Guard: g, Deliver: func(a Arrival) bool {
		if len(a.Frame) < maxBacklog {
			got <- a
			return true
		}
		got <- Arrival{Frame: []byte("large")}
		<-t.Context().Done()
		return false
	}})
	return peer.at, got
}

func wantFrame(t *testing.T, got <-chan Arrival, want string) {
	t.Helper()
	a := nettest.Await(t, got, want)
	if string(a.Frame) != want {
		t.Fatalf("got the frame %q, want %q", a.Frame, want)
	}
}

func TestNoFrameWaitsForBulk(t *testing.T) {
	a := newAuthority(t)
	at, got := serveClogged(t, a.guard(t, 2))
	p, _ := guardedPool(t, a.guard(t, 1))
	p.SendBulk(at, PeerKey{}, 1, make([]byte, 256<<10))
	wantFrame(t, got, "large")
	p.Send(at, []byte("entry"))
	wantFrame(t, got, "entry")
}

func TestAnUrgentFrameOvertakesOnlyABacklog(t *testing.T) {
	a := newAuthority(t)
	at, got := serveClogged(t, a.guard(t, 2))
	p, _ := guardedPool(t, a.guard(t, 1))
	p.Overtake(at, PeerKey{}, []byte("needless"))
	for range 20 {
		p.Send(at, make([]byte, 1<<20))
	}
	wantFrame(t, got, "large")
	p.Overtake(at, PeerKey{}, []byte("lease"))
	wantFrame(t, got, "lease")
}

func TestTheUrgentStreamOpensBeforeABacklog(t *testing.T) {
	a := newAuthority(t)
	at, got := serveClogged(t, a.guard(t, 2))
	p, _ := guardedPool(t, a.guard(t, 1))
	p.Send(at, []byte("first"))
	wantFrame(t, got, "first")
	p.KeepOpen(at, PeerKey{}, []byte("early"))
	p.KeepOpen(at, PeerKey{}, []byte("needless"))
	early := nettest.Await(t, got, "the early frame")
	for range 20 {
		p.Send(at, make([]byte, 1<<20))
	}
	wantFrame(t, got, "large")
	p.Overtake(at, PeerKey{}, []byte("lease"))
	lease := nettest.Await(t, got, "the lease")
	if string(lease.Frame) != "lease" || lease.From != early.From {
		t.Errorf("got %q from %v, want the lease from %v", lease.Frame, lease.From, early.From)
	}
}

func TestBulkIsSentOnceOnEachConnection(t *testing.T) {
	a := newAuthority(t)
	peer := newRelaying(t, a.guard(t, 2))
	relay := newRelaying(t, a.guard(t, 3), peer.at)
	g := a.guard(t, 1)
	g.Calls = testCalls
	direct, _ := guardedPool(t, g)
	relayed, _ := relayedPool(t, g, relay.at)
	for _, p := range []*Pool{direct, relayed} {
		p.SendBulk(peer.at, PeerKey{}, 1, []byte("first"))
		p.SendBulk(peer.at, PeerKey{}, 1, []byte("copy"))
		p.SendBulk(peer.at, PeerKey{9}, 2, []byte("for another peer"))
		p.SendBulk(peer.at, PeerKey{}, 2, []byte("second"))
		wantFrame(t, peer.got, "first")
		wantFrame(t, peer.got, "second")

		o := p.bulk.peers[peer.at]
		abort(o.socket.Load())
		nettest.Eventually(t, "a copy arrives on a new connection", func() bool {
			p.SendBulk(peer.at, PeerKey{}, 1, []byte("again"))
			return len(peer.got) > 0
		})
		wantFrame(t, peer.got, "again")
	}
}

func TestAPeerBehindAFirewallDialsBackForBulk(t *testing.T) {
	a := newAuthority(t)
	sender, receiver := a.guard(t, 1), a.guard(t, 2)
	for _, g := range []*Guard{sender, receiver} {
		g.Calls = testCalls
		g.Returns = testReturns
	}
	peer := newRelaying(t, receiver)
	at := serveGuarded(t, Incoming{Guard: sender}).at
	sender.Recall = func(_ netip.AddrPort, call uint64) {
		go func() { _ = receiver.Return(t.Context(), at, call, peer.calls) }() // or no frame arrives
	}
	p, _ := guardedPool(t, sender)
	p.SendBulk(walled(t), PeerKey{}, 1, []byte("chunk"))
	wantFrame(t, peer.got, "chunk")
}

func TestBulkTakesTheMainStreamIfNoOtherOpens(t *testing.T) {
	l, at := listenOnLoopback(t)
	p, _ := pool(t)
	p.Send(at, []byte("first"))
	conn := acceptFrame(t, l, "first")
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	p.SendBulk(at, PeerKey{}, 1, []byte("chunk"))
	if err := conn.SetReadDeadline(time.Now().Add(nettest.Timeout)); err != nil {
		t.Fatal(err)
	}
	if frame, err := NewFrameReader(conn).Next(); string(frame) != "chunk" {
		t.Errorf("got %q (%v), want the chunk", frame, err)
	}
}

func TestAnIDIsForgottenWithinAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recent
		for second := range 200 {
			if got, want := r.Add(7), second%60 == 0; got != want {
				t.Fatalf("after %d s, the ID is new: %v, want %v", second, got, want)
			}
			if !r.Add(0) {
				t.Fatal("a frame without an ID counts as a copy")
			}
			<-time.After(time.Second) // of virtual time
		}
	})
}

func TestNoFrameWaitsForThoseThatYield(t *testing.T) {
	a := newAuthority(t)
	at, got := serveClogged(t, a.guard(t, 2))
	p, _ := guardedPool(t, a.guard(t, 1))
	p.QueueYielding(at, PeerKey{}, 1, []byte("small"))
	p.Flush()
	small := nettest.Await(t, got, "the small frame")
	p.QueueYielding(at, PeerKey{}, 2, make([]byte, 256<<10))
	wantFrame(t, got, "large")
	p.Send(at, []byte("entry"))
	entry := nettest.Await(t, got, "the entry")
	if string(entry.Frame) != "entry" || entry.From != small.From {
		t.Errorf("got %q from %v, want the entry on the stream of the small frame, from %v", entry.Frame, entry.From, small.From)
	}
}

func TestAWithdrawnFrameIsNotSent(t *testing.T) {
	a := newAuthority(t)
	got := make(chan byte)
	peer := serveGuarded(t, Incoming{Guard: a.guard(t, 2), Deliver: func(a Arrival) bool {
		select {
		case got <- a.Frame[0]:
			a.Done()
			return true
		case <-t.Context().Done():
			return false
		}
	}})
	p, _ := guardedPool(t, a.guard(t, 1))
	const frames = 24 // more than the sockets hold
	for id := byte(1); id <= frames; id++ {
		p.QueueYielding(peer.at, PeerKey{}, uint64(id), bytes.Repeat([]byte{id}, 1<<20))
	}
	p.Withdraw(peer.at, frames-1)
	for want := byte(1); want <= frames; want++ {
		if want == frames-1 {
			continue
		}
		if id := nettest.Await(t, got, fmt.Sprint("frame ", want)); id != want {
			t.Fatalf("got frame %d, want %d", id, want)
		}
	}
}

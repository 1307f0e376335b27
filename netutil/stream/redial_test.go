package stream

import (
	"net"
	"net/netip"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil"
	"hb/netutil/nettest"
)

// deafen makes a socket drop all packets.
func deafen(t *testing.T, socket syscall.Conn) {
	t.Helper()
	raw, err := socket.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	err = netutil.Control(raw, func(fd int) error {
		dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
	})
	if err != nil {
		t.Skipf("SKIPPED: this kernel does not filter TCP sockets (%v), so Redial is NOT tested", err)
	}
}

func listenOnLoopback(t *testing.T) (*net.TCPListener, netip.AddrPort) {
	t.Helper()
	l, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(nettest.Loopback(0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l, l.Addr().(*net.TCPAddr).AddrPort()
}

// acceptFrame accepts a connection, whose first frame must be want.
func acceptFrame(t *testing.T, l *net.TCPListener, want string) *net.TCPConn {
	t.Helper()
	_ = l.SetDeadline(time.Now().Add(3 * stallLimit))
	conn, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	if got, err := NewFrameReader(conn).Next(); string(got) != want {
		t.Fatalf("got the frame %.20q (%v), want %q", got, err, want)
	}
	return conn
}

func TestRedialReplacesAStalledStream(t *testing.T) {
	for name, size := range map[string]int{"idle writer": 1, "blocked writer": MaxFrame} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, to := listenOnLoopback(t)
			p, reports := pool(t)
			stalls := make(chan netip.AddrPort, 100)
			p.OnStall(func(at netip.AddrPort) { stalls <- at })
			p.Send(to, []byte("before"))
			deafen(t, acceptFrame(t, l, "before"))
			p.Send(to, make([]byte, size))
			nettest.Await(t, stalls, "a stall")
			p.Redial(to)
			p.Send(to, []byte("after"))
			acceptFrame(t, l, "after")
			if nettest.Await(t, reports, "the loss").refused {
				t.Error("the loss was reported as a refusal")
			}
		})
	}
}

func TestRedialAllReplacesATunnelThatStallsBeforeItsRelay(t *testing.T) {
	target := newRelaying(t, nil)
	relay := newRelaying(t, nil, target.at)
	p, reports := relayedPool(t, nil, relay.at)
	stalls := make(chan netip.AddrPort, 100)
	p.OnStall(func(at netip.AddrPort) { stalls <- at })
	p.Send(target.at, []byte("before"))
	nettest.Await(t, target.got, "the first frame")
	p.mu.Lock()
	socket := p.peers[target.at].socket.Load()
	p.mu.Unlock()
	deafen(t, socket) // it misses the relay's acknowledgements
	p.Send(target.at, []byte("unacknowledged"))
	nettest.Await(t, target.got, "the second frame")
	nettest.Await(t, stalls, "a stall")
	p.RedialAll()
	p.Send(target.at, []byte("after"))
	nettest.Await(t, target.got, "the third frame")
	nettest.Await(t, reports, "the loss")
	p.mu.Lock()
	defer p.mu.Unlock()
	if o := p.peers[target.at]; o.givenUp.Load() != socket || o.socket.Load() == socket {
		t.Error("RedialAll has not replaced the stalled connection")
	}
}

func TestARelayEndsAStreamThatStallsBehindIt(t *testing.T) {
	t.Run("its node has heard the target", func(t *testing.T) {
		testStallBehindRelay(t, func(relay, target *relaying) { relay.relay.Redial(target.at) })
	})
	t.Run("the target's host opens a tunnel", func(t *testing.T) {
		testStallBehindRelay(t, func(relay, target *relaying) {
			other, _ := relayedPool(t, nil, relay.at)
			other.Send(target.at, []byte("other"))
			nettest.Await(t, target.got, "the frame of the other tunnel")
		})
	})
}

// testStallBehindRelay checks that a relay ends a stalled stream, and only that, when isBack is called.
func testStallBehindRelay(t *testing.T, isBack func(relay, target *relaying)) {
	target := newRelaying(t, nil)
	relay := newRelaying(t, nil, target.at)
	p, reports := relayedPool(t, nil, relay.at)
	call, err := (*Guard)(nil).CallVia(t.Context(), relay.at, target.at)
	if err != nil {
		t.Fatal(err)
	}
	defer abort(call)
	p.Send(target.at, []byte("before"))
	nettest.Await(t, target.got, "the first frame")
	var legs []*net.TCPConn
	for socket := range relay.relay.streams.Range {
		legs = append(legs, socket.(*net.TCPConn))
	}
	if len(legs) != 1 {
		t.Fatalf("the relay may end %d tunnels, want that of the stream and not that of the call", len(legs))
	}
	raw, err := legs[0].SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	isBack(relay, target) // nothing has stalled
	deafen(t, legs[0])
	p.Send(target.at, []byte("unacknowledged"))
	nettest.Await(t, target.got, "the second frame")
	nettest.Eventually(t, "retransmissions", func() bool {
		info, err := tcpInfo(raw)
		return err == nil && info.Retransmits >= relayRetransmits
	})
	if len(reports) > 0 {
		t.Fatal("a stream that worked was ended")
	}
	isBack(relay, target)
	nettest.Await(t, reports, "the loss")
	if legs[0].SetDeadline(time.Time{}) == nil {
		t.Error("the stalled connection is still open")
	}
	p.Send(target.at, []byte("after"))
	nettest.Await(t, target.got, "the third frame")
}

func TestRedialKeepsAStreamThatWorks(t *testing.T) {
	to, got, _ := server(t, "127.0.0.1:0")
	p, _ := pool(t)
	p.Send(to, []byte("before"))
	before := nettest.Await(t, got, "a frame")
	p.Redial(to)
	p.Send(to, []byte("after"))
	if after := nettest.Await(t, got, "a frame"); after.from != before.from {
		t.Errorf("the second frame came from %v, want %v", after.from, before.from)
	}
}

func TestAnUnansweredDialIsRestartedOnce(t *testing.T) {
	l, to := listenOnLoopback(t)
	deafen(t, l)
	p, _ := pool(t)
	o := &outgoing{to: to, ctx: t.Context()}
	var s outbound
	s.pending = p.dial(o.ctx, to)
	poll := time.NewTicker(time.Millisecond)
	defer poll.Stop()
	for _, want := range []bool{true, false} {
		old := s.pending
		for !old.stalled() && len(old.ended) == 0 {
			<-poll.C
		}
		p.restartDial(o, &s)
		if got := s.pending != old; got != want {
			t.Fatalf("the dial was restarted: %t, want %t", got, want)
		}
	}
}

func TestAHandshakeEndsIfThePeerHasForgottenIt(t *testing.T) {
	t.Parallel()
	l, to := listenOnLoopback(t)
	p, reports := guardedPool(t, newAuthority(t).guard(t, 1))
	p.Send(to, []byte("frame"))
	conn, err := l.AcceptTCP()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	// A socket in repair mode closes without a packet, as in a power cut.
	err = netutil.Control(raw, func(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_REPAIR, 1) })
	_ = conn.Close()
	if err != nil {
		t.Skipf("SKIPPED: TCP_REPAIR needs root (%v), so a half-open handshake is NOT tested", err)
	}
	select {
	case <-reports:
	case <-time.After(dialledLimit / 2):
		t.Error("the handshake still waits")
	}
}

package stream

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// stallFirst is how long after a write the kernel is first asked whether it
	// was acknowledged, and stallEvery how often after that.
	stallFirst = 600 * time.Millisecond
	stallEvery = 150 * time.Millisecond
	// stallTimeouts is how many retransmission timeouts in a row make a stall.
	// The kernel derives them from the round trip, so long links need no other figure.
	stallTimeouts = 2
	// ackLimit is about how long those timeouts take on a local network.
	ackLimit = 800 * time.Millisecond
)

// stallWatch reports when the other host stops acknowledging a connection's
// bytes, long before the kernel gives the connection up. A peer that only reads
// slowly still acknowledges. The nil stallWatch does nothing.
type stallWatch struct {
	tcp     *net.TCPConn
	stalled func()
	armed   atomic.Bool
}

// arm has the connection watched until all that was written is acknowledged.
func (w *stallWatch) arm() {
	if w != nil && w.tcp != nil && w.armed.CompareAndSwap(false, true) {
		time.AfterFunc(stallFirst, w.check)
	}
}

func (w *stallWatch) check() {
	w.armed.Store(false)
	info, waiting := outstanding(w.tcp)
	if !waiting {
		return
	}
	next := stallEvery
	// Probes count instead of retransmissions when this machine itself drops the packets.
	if max(info.Retransmits, info.Probes) >= stallTimeouts {
		w.stalled()
		next = time.Second
	}
	if w.armed.CompareAndSwap(false, true) {
		time.AfterFunc(next, w.check)
	}
}

// ExpectAck reports a stall if a nearby peer acknowledges nothing within ackLimit. Call it before
// sending a frame that has a deadline. A stallWatch is too slow for such a frame after a congestion,
// because the kernel's retransmission timeout then stays long for many seconds.
// A peer is nearby if its shortest recent round trip is far below ackLimit.
func (p *Pool) ExpectAck(to netip.AddrPort, key PeerKey) {
	tcp := p.socketTo(to, key)
	if p.stalled == nil || tcp == nil {
		return
	}
	sent := time.Now()
	time.AfterFunc(ackLimit, func() {
		info, waiting := outstanding(tcp)
		if !waiting {
			return
		}
		nearby := time.Duration(info.Min_rtt)*time.Microsecond < ackLimit/8
		silence := time.Duration(info.Last_ack_recv) * time.Millisecond
		if nearby && silence >= time.Since(sent) {
			p.stalled(to)
		}
	})
}

// socketTo returns the socket of the open stream to a peer, or else of a stream that the peer has
// dialled. It returns nil if there is neither.
func (p *Pool) socketTo(to netip.AddrPort, key PeerKey) *net.TCPConn {
	p.mu.Lock()
	o := p.peers[to]
	p.mu.Unlock()
	if o != nil && o.open.Load() {
		return o.socket.Load()
	}
	if p.via.IsValid() {
		return nil // a stall of the peer's own stream says nothing about the relay
	}
	if b := p.guard.latestReverse(key, time.Now().Add(-idleLimit)); b != nil {
		return socketOf(b.tcp)
	}
	return nil
}

// outstanding reports whether an open connection has unacknowledged or unsent bytes, and if so returns its state.
func outstanding(tcp *net.TCPConn) (*unix.TCPInfo, bool) {
	if tcp == nil {
		return nil, false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, false
	}
	info, err := tcpInfo(raw)
	return info, err == nil && (info.Unacked > 0 || info.Notsent_bytes > 0)
}

// watchReverse watches what is about to be written on a stream that the peer at an
// address has dialled.
func (p *Pool) watchReverse(b *reverse, to netip.AddrPort) {
	if p.stalled == nil {
		return
	}
	if b.watch.Load() == nil {
		b.watch.CompareAndSwap(nil, &stallWatch{tcp: socketOf(b.tcp), stalled: func() { p.stalled(to) }})
	}
	b.watch.Load().arm()
}

// stuck reports whether a connection retransmits, or has bytes that this machine cannot send.
func stuck(tcp *net.TCPConn) bool {
	info, waiting := outstanding(tcp)
	return waiting && (info.Retransmits > 0 || info.Unacked == 0)
}

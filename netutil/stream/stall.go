package stream

import (
	"net"
	"net/netip"
	"sync/atomic"
	"time"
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
	raw, err := w.tcp.SyscallConn()
	if err != nil {
		return
	}
	info, err := tcpInfo(raw)
	if err != nil || info.Unacked == 0 && info.Notsent_bytes == 0 {
		return // closed, or all is acknowledged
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

// ExpectAck reports a stall if a nearby peer acknowledges nothing within ackLimit. It is for a frame
// that is about to be sent, and cannot wait for the kernel's timeouts: those stay long for many
// seconds after a congestion. A peer is nearby if its shortest recent round trip is far below the limit.
func (p *Pool) ExpectAck(to netip.AddrPort) {
	p.mu.Lock()
	o := p.peers[to]
	p.mu.Unlock()
	if p.stalled == nil || o == nil {
		return
	}
	tcp := o.socket.Load()
	if tcp == nil {
		return
	}
	sent := time.Now()
	time.AfterFunc(ackLimit, func() {
		raw, err := tcp.SyscallConn()
		if err != nil {
			return
		}
		info, err := tcpInfo(raw)
		if err != nil || info.Unacked == 0 && info.Notsent_bytes == 0 {
			return
		}
		nearby := time.Duration(info.Min_rtt)*time.Microsecond < ackLimit/8
		silence := time.Duration(info.Last_ack_recv) * time.Millisecond
		if nearby && silence >= time.Since(sent) {
			p.stalled(to)
		}
	})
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
	if tcp == nil {
		return false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false
	}
	info, err := tcpInfo(raw)
	return err == nil && (info.Retransmits > 0 || info.Unacked == 0 && info.Notsent_bytes > 0)
}

package stream

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// Redial reports that the host at an address answers again after an outage. The kernel may not
// retransmit for seconds, so the pool gives up a stream that is backing off, and repeats a dial
// that is unanswered. Frames that are sent afterwards take the new connection. A stream that
// works is left alone.
func (p *Pool) Redial(to netip.AddrPort) {
	for _, side := range p.sidePools() {
		side.Redial(to)
	}
	p.mu.Lock()
	o := p.peers[to]
	p.mu.Unlock()
	if o == nil {
		return
	}
	if tcp := o.socket.Load(); tcp != nil {
		raw, err := tcp.SyscallConn()
		if err == nil && backingOff(raw) {
			o.givenUp.Store(tcp)
			abort(tcp) // its goroutine cannot, while it is blocked in a write
			p.mu.Lock()
			o.backlog.Reset()
			p.mu.Unlock()
		}
	}
	select {
	case o.redial <- struct{}{}:
	default:
	}
}

// RedialAll calls Redial for each address. It is for a pool whose relay answers again after an outage:
// all of its streams begin with a connection to that host.
func (p *Pool) RedialAll() {
	for _, side := range p.sidePools() {
		side.RedialAll()
	}
	p.mu.Lock()
	addrs := slices.Collect(maps.Keys(p.peers))
	p.mu.Unlock()
	for _, to := range addrs {
		p.Redial(to)
	}
}

// Redial reports that the host at an address answers again after an outage. The relay ends the tunnels
// to it that carry a stream and are backing off, because their senders cannot see that. It leaves
// calls alone, which nobody would resume.
func (r *Relay) Redial(to netip.AddrPort) { r.redial(to.Addr()) }

func (r *Relay) redial(host netip.Addr) {
	for socket, target := range r.streams.Range {
		if target.(netip.AddrPort).Addr() != host {
			continue
		}
		tcp := socket.(*net.TCPConn)
		raw, err := tcp.SyscallConn()
		if err != nil {
			continue // it has ended
		}
		if info, err := tcpInfo(raw); err == nil && info.Retransmits >= relayRetransmits {
			abort(tcp)
		}
	}
}

const (
	// relayRetransmits is after how many timeouts in a row a relay gives a connection up. After one, the
	// link may only have lost a packet.
	relayRetransmits = 2
	// relaySilence is how long a caller must have been silent for its next bytes to end an outage.
	relaySilence = time.Second
)

// A returningConn calls returned when its first bytes arrive, and whenever some end a relaySilence.
type returningConn struct {
	net.Conn
	returned func()
	heard    time.Time
}

// Read implements net.Conn.
func (c *returningConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		if time.Since(c.heard) >= relaySilence {
			c.returned()
		}
		c.heard = time.Now()
	}
	return n, err
}

// backingOff reports whether a retransmission timeout has passed since the last acknowledgement.
// A single probe does not count, because a peer that only reads slowly gets those, too.
func backingOff(socket syscall.RawConn) bool {
	info, err := tcpInfo(socket)
	return err == nil && (info.Retransmits > 0 || info.Probes >= stallTimeouts)
}

// aborted reports whether Redial has aborted the stream.
func (o *outgoing) aborted(s *outbound) bool {
	tcp := o.givenUp.Load()
	return tcp != nil && tcp == socketOf(s.tcp)
}

// restartDial ends the pause between dials, and replaces a dial that has stalled. It leaves the
// replacement alone, so that a dial on a long link can succeed, and one to a firewall can time out.
func (p *Pool) restartDial(o *outgoing, s *outbound) {
	s.redialAt = time.Time{}
	if s.pending == nil || s.pending.restarted || !s.pending.stalled() {
		return
	}
	s.pending.cancel()
	d := <-s.pending.ended
	d.close(p.guard)
	s.pending = p.dial(o.ctx, o.to)
	s.pending.restarted = true
}

// stalled reports whether the dial is unanswered, or its handshake is backing off.
func (d *dialer) stalled() bool {
	connected, waited := d.progress()
	d.mu.Lock()
	defer d.mu.Unlock()
	return waited > 0 || connected && backingOff(d.socket)
}

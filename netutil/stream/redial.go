package stream

import (
	"net/netip"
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

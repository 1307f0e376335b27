package stream

import (
	"context"
	"hb/netutil/backlog"
	"net"
	"net/netip"
	"time"
)

const (
	// maxBacklog is how many bytes an urgent frame waits for.
	maxBacklog = backlog.Overtaken
	// BulkTimeout is how long the write of a bulk frame may stall.
	BulkTimeout = frameLimit
)

// SendBulk sends a large frame on a side stream, where it delays no other kind of frame. It is not
// ordered with those, and its loss is not reported. Frames with the same id are copies of each
// other, of which one is enough; see [Recent].
func (p *Pool) SendBulk(to netip.AddrPort, key PeerKey, id uint64, frame []byte) {
	p.sendAside(&p.bulk, to, queuedFrame{key: key, frame: frame, id: id})
}

// QueueYielding is like QueueOnce for a frame that needs no order, and of which there may be so many that
// they would hold up all others. If it would make a backlog, it waits on a side stream instead.
// Its loss is then not reported.
func (p *Pool) QueueYielding(to netip.AddrPort, key PeerKey, id uint64, frame []byte) {
	side := p.sidePool(&p.yielding)
	if side == nil {
		return
	}
	waiting := p.backlog(to, key) + side.backlog(to, key)
	fits := waiting+len(frame) <= maxBacklog
	// A copy goes where the first waits, because only that queue can drop it.
	if p.tracks(to, id) || fits && !side.tracks(to, id) {
		p.QueueOnce(to, key, id, frame)
		return
	}
	p.Flush() // so that the earlier frames mostly arrive first
	side.QueueOnce(to, key, id, frame)
	side.Flush()
}

// Withdraw drops a frame of QueueYielding if it still waits for a side stream.
func (p *Pool) Withdraw(to netip.AddrPort, id uint64) {
	side := p.sidePool(&p.yielding)
	if side == nil {
		return
	}
	side.mu.Lock()
	defer side.mu.Unlock()
	if o := side.peers[to]; o != nil {
		o.backlog.Withdraw(id)
	}
}

// Overtake sends a copy of an urgent frame on a side stream, if the main stream to its peer has a
// backlog. The caller sends the frame as usual, too, since the side stream may have to be opened.
func (p *Pool) Overtake(to netip.AddrPort, key PeerKey, frame []byte) {
	if p.backlog(to, key) > maxBacklog {
		p.sendAside(&p.urgent, to, queuedFrame{key: key, frame: frame})
	}
}

// KeepOpen sends a copy of an urgent frame just often enough to keep the side stream of Overtake
// open. Once a slow link is full, a handshake can take longer than a lease.
func (p *Pool) KeepOpen(to netip.AddrPort, key PeerKey, frame []byte) {
	p.mu.Lock()
	o := p.peers[to]
	due := o != nil && time.Since(o.keptOpen) > p.idle/2
	if due {
		o.keptOpen = time.Now()
	}
	p.mu.Unlock()
	if due {
		p.sendAside(&p.urgent, to, queuedFrame{key: key, frame: frame})
	}
}

// sidePool returns one of p's side pools, which it creates at its first use. It returns nil if p closes before that.
func (p *Pool) sidePool(pool **Pool) *Pool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if *pool == nil && !p.closing {
		side := NewPool(p.guard, func(netip.AddrPort, bool) {})
		side.main = p
		side.via = p.via
		side.idle = p.idle
		side.slow = p.slow
		*pool = side
	}
	return *pool
}

// sendAside sends a frame by one of p's side pools.
func (p *Pool) sendAside(pool **Pool, to netip.AddrPort, f queuedFrame) {
	side := p.sidePool(pool)
	if side == nil {
		return
	}
	side.mu.Lock()
	defer side.mu.Unlock()
	if o := side.queue(to, f); o != nil {
		o.signal()
	}
}

// sidePools returns those that exist.
func (p *Pool) sidePools() (pools []*Pool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, side := range []*Pool{p.bulk, p.urgent, p.yielding} {
		if side != nil {
			pools = append(pools, side)
		}
	}
	return pools
}

// connectAside opens the connection of a side stream. If the peer does not answer soon, the stream
// goes through a call, which a peer behind a firewall dials back. That costs a second layer of TLS.
func (p *Pool) connectAside(ctx context.Context, to netip.AddrPort, d *dialer) (net.Conn, error) {
	brief, cancel := context.WithTimeout(ctx, callAfter)
	defer cancel()
	if tcp, err := d.dial(brief, to); err == nil {
		return p.guard.checkCallee(tcp)
	}
	return p.guard.connect(ctx, to, to, lastLeg)
}

// deliverAside is deliver for a side pool. While it cannot open a stream, the main one has to do.
func (p *Pool) deliverAside(o *outgoing, s *outbound, batch []queuedFrame) (written bool) {
	if s.tcp == nil && time.Now().After(s.redialAt) {
		if p.open(o.ctx, s, o.to, new(dialer)) == nil {
			o.socket.Store(socketOf(s.tcp))
		} else {
			s.redialAt = time.Now().Add(lastRedial)
		}
	}
	if s.tcp == nil {
		for _, f := range batch {
			p.main.QueueOnce(o.to, f.key, f.once, f.frame)
		}
		p.main.Flush()
		return false
	}
	for i, f := range batch {
		frames := s.framesForPeer(batch[i : i+1])
		if len(frames) == 0 || !s.recent.Add(f.id) {
			continue
		}
		if s.write(frames, BulkTimeout) != nil {
			s.close(p.guard)
			return false
		}
	}
	return true
}

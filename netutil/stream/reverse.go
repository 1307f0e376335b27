package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// reverse is an accepted stream whose dialler reads answers from it. That saves a busy member a
// connection and a handshake for each of hundreds that ask it.
//
// An answer uses the stream of its question. Other frames use a reverse stream only if the peer
// cannot be dialled, or through Bypass.
type reverse struct {
	tcp, conn net.Conn     // the connection, and the TLS on it
	key       PeerKey      // of who has dialled it
	slot      *slot        // has the time of its last frame
	waiting   atomic.Int64 // bytes of answers that are to be written
	unusable  atomic.Bool  // nothing can be written any more
	watch     atomic.Pointer[stallWatch]

	mu     sync.Mutex // held while an answer is written
	broken bool       // an answer may have left in part
	sent   int64      // bytes
}

// addReverse makes an accepted stream available for answers until end is called.
func (g *Guard) addReverse(key PeerKey, tcp net.Conn, conn *tls.Conn, place *slot) (end func()) {
	if !g.isAnswered(conn) {
		return func() {}
	}
	from := remote(tcp)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reverses[from] = &reverse{tcp: tcp, conn: conn, key: key, slot: place}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.reverses, from)
	}
}

// reverseFrom returns the reverse stream from an address, or nil. A nonzero key must be its
// peer's.
func (g *Guard) reverseFrom(from netip.AddrPort, key PeerKey) *reverse {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if b := g.reverses[from]; b != nil && (key == PeerKey{} || key == b.key) {
		return b
	}
	return nil
}

// latestReverse returns a peer's most recently active reverse stream, or nil if all are silent
// since the given time: their machine may have lost power.
func (g *Guard) latestReverse(key PeerKey, since time.Time) (own *reverse) {
	if g == nil || key == (PeerKey{}) || since.IsZero() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, b := range g.reverses {
		if b.key != key || b.unusable.Load() {
			continue
		}
		if spoke := b.slot.lastActive(); spoke.After(since) {
			own, since = b, spoke
		}
	}
	return own
}

// Answer is like Queue. Unless a stream to the address is open, it first tries the stream of the
// question, whose Arrival.From is on. Such answers are not ordered.
func (p *Pool) Answer(on, to netip.AddrPort, key PeerKey, frame []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.guard.reverseFrom(on, key)
	if o := p.peers[to]; o != nil && o.open.Load() || b == nil || len(frame) > MaxFrame {
		p.queueLocked(to, queuedFrame{key: key, frame: frame})
		return
	}
	if p.closing || b.waiting.Load() > queueLimit {
		return // the peer is not reading
	}
	size := int64(len(frame))
	b.waiting.Add(size)
	p.wg.Go(func() {
		defer b.waiting.Add(-size)
		p.watchReverse(b, to)
		if !b.write(p.ctx, [][]byte{frame}) {
			p.Queue(to, key, frame)
			p.Flush()
		}
	})
}

// Bypass sends a copy of a frame on a stream that the peer has dialled, if the stream to the peer
// is stuck. A firewall that closes a port stops only one of the two.
func (p *Pool) Bypass(to netip.AddrPort, key PeerKey, frame []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	o := p.peers[to]
	if p.closing || o == nil || !stuck(o.socket.Load()) {
		return
	}
	b := p.guard.latestReverse(key, time.Now().Add(-idleLimit))
	if b == nil || b.waiting.Load() > maxBacklog {
		return
	}
	size := int64(len(frame))
	b.waiting.Add(size)
	p.wg.Go(func() {
		defer b.waiting.Add(-size)
		b.write(p.ctx, [][]byte{frame})
	})
}

// write writes frames and reports success. It fails after an earlier failure and after rekeyBytes.
// It may stall for stallLimit.
func (b *reverse) write(ctx context.Context, frames [][]byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.broken || b.sent >= rekeyBytes {
		b.unusable.Store(true)
		return false
	}
	defer context.AfterFunc(ctx, func() { disableWrites(b.tcp) })()
	b.sent += sizeOf(frames)
	renew := func() error {
		// ctx is checked last, or the new deadline could undo its disableWrites.
		return errors.Join(b.tcp.SetWriteDeadline(time.Now().Add(stallLimit)), ctx.Err())
	}
	b.broken = writeFrames(stepWriter{b.conn, renew}, frames) != nil
	disableWrites(b.tcp)
	if b.broken {
		b.unusable.Store(true)
		abort(b.tcp) // the peer must not wait for the rest
	}
	return !b.broken
}

package netutil

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// back is a stream that another process has dialled, and on which it hears answers. Among
// hundreds of members that ask the same few, a connection back to each with a handshake of its
// own would be most of what the answers cost.
//
// Answers go there, each on the very stream that brought its question. What a member says unasked
// is dialled for, and only where that fails goes on a stream of its own (Pool.reach).
type back struct {
	tcp, conn net.Conn     // the connection, and the TLS on it
	key       PeerKey      // of who has dialled it
	place     *seat        // knows when it has spoken
	waiting   atomic.Int64 // bytes of answers that are to be written
	worn      atomic.Bool  // nothing can be written any more
	watch     atomic.Pointer[stallWatch]

	mu   sync.Mutex // held while an answer is written
	over bool       // an answer may have left in part
	sent int64      // bytes
}

// offerBack has Pool.Answer find a stream that was accepted, if its other side listens there, until
// the function that it gives is called.
func (g *Guard) offerBack(key PeerKey, tcp net.Conn, conn *tls.Conn, place *seat) (end func()) {
	if !g.isAnswered(conn) {
		return func() {}
	}
	from := remote(tcp)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.backs[from] = &back{tcp: tcp, conn: conn, key: key, place: place}
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.backs, from)
	}
}

// backTo is a stream from an address on which the peer with a key, or with none in particular,
// hears answers; nil: there is none. Somebody else may have the address by now.
func (g *Guard) backTo(from netip.AddrPort, key PeerKey) *back {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if b := g.backs[from]; b != nil && (key == PeerKey{} || key == b.key) {
		return b
	}
	return nil
}

// ownStream is the stream on which the peer with a key, who hears answers there, has spoken last; nil:
// it has not spoken on any since some time. One that is older may be of a machine that lost its power.
func (g *Guard) ownStream(key PeerKey, since time.Time) (own *back) {
	if g == nil || key == (PeerKey{}) || since.IsZero() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, b := range g.backs {
		if b.key != key || b.worn.Load() {
			continue
		}
		if spoke := b.place.spokeLast(); spoke.After(since) {
			own, since = b, spoke
		}
	}
	return own
}

// Answer is Queue for an answer. Unless there is a stream to the address already, it goes on
// the one on which the question has come, by its Arrival.From, and keeps no order. If nobody
// hears answers there, or not in time, the address is dialled.
func (p *Pool) Answer(on, to netip.AddrPort, key PeerKey, frame []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := p.guard.backTo(on, key)
	if o := p.peers[to]; o != nil && o.open.Load() || b == nil || len(frame) > MaxFrame {
		p.queueLocked(to, parcel{key, frame})
		return
	}
	if p.closing || b.waiting.Load() > queueLimit {
		return // whoever takes nothing gets no more
	}
	size := int64(len(frame))
	b.waiting.Add(size)
	p.wg.Go(func() {
		defer b.waiting.Add(-size)
		p.watchBack(b, to)
		if !b.write(p.ctx, [][]byte{frame}) {
			p.Queue(to, key, frame)
			p.Flush()
		}
	})
}

// write writes frames, unless some before them have failed, or the keys have sealed enough. Whoever
// reads slowly has stallLimit for each batch of them.
func (b *back) write(ctx context.Context, frames [][]byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.over || b.sent >= keysSeal {
		b.worn.Store(true)
		return false
	}
	defer context.AfterFunc(ctx, func() { mute(b.tcp) })()
	b.sent += sizeOf(frames)
	for len(frames) > 0 && !b.over {
		n, now := 1, len(frames[0])
		for n < len(frames) && now+len(frames[n]) <= batchLimit {
			now += len(frames[n])
			n++
		}
		b.over = b.tcp.SetWriteDeadline(time.Now().Add(stallLimit)) != nil || ctx.Err() != nil || writeFrames(b.conn, frames[:n]) != nil
		frames = frames[n:]
	}
	mute(b.tcp)
	if b.over {
		b.worn.Store(true)
		abort(b.tcp) // whoever reads there must not wait for the rest
	}
	return !b.over
}

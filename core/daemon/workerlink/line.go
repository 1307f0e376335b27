package workerlink

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/netutil/backlog"
	"hb/netutil/stream"
)

const (
	// maxFrames and maxChunks are how many frames may wait for a connection. Further ones are lost.
	maxFrames = 4096
	maxChunks = 256
	// rekeyAfter is after how long a connection is replaced, for fresh keys and certificates.
	rekeyAfter = time.Hour
	// firstPatience is how long a session may be unanswered before it gets a new connection. That
	// leaves time for a second try within a lease. It doubles, up to lastPatience, while new
	// connections bring no answer either.
	firstPatience = 2500 * time.Millisecond
	lastPatience  = 10 * time.Second
	// fruitlessAfter is how long a search stays with the member behind a shared address. That
	// outlasts an election.
	fruitlessAfter = 4 * time.Second
	// retireAfter is how long a connection is still read after it was replaced. Its member may
	// only be slow.
	retireAfter = 10 * time.Second
	// calmAfter is after how long on one connection a slow handshake is forgotten.
	calmAfter = 30 * time.Second
	// frameTimeout ends a connection whose member takes no frames.
	frameTimeout = 10 * time.Second
	// writeSize is how many bytes of frames are gathered for one write.
	writeSize = 64 << 10
)

// A route names a line. With a zero key, it leads to whichever member answers at the address.
type route struct {
	to   netip.AddrPort
	key  [32]byte
	kind byte
}

// A line carries the frames of one route, on one connection at a time.
//
// A router or a relay can lose a connection without telling either end. So a session that gets no
// answers dials again, and goes on with the old connection until it has the new one.
type line struct {
	uplink  *Uplink
	created core.Instant
	frames  *service.Mailbox[node.SendFrame]
	// unanswered is the core.Instant of the first write since the last frame came, or 0.
	unanswered atomic.Int64

	// Uplink.mu guards the rest.
	route     route
	conn      *lineConn // nil until the first dial has succeeded
	redialing bool
	patience  time.Duration
}

// A lineConn is one connection of a line.
type lineConn struct {
	stream.Guest
	recent   stream.Recent   // of bulk frames; only run uses it
	backlog  backlog.Tracker // of the others; only run uses it
	opened   core.Instant
	answered atomic.Int64 // the core.Instant of its first frame, or 0
}

// run sends the line's frames until it is idle or old, or fails.
func (l *line) run() (failed bool) {
	ctx, fail := context.WithCancel(l.uplink.env.Context)
	defer fail()
	if !l.dial(ctx, fail) {
		return true
	}
	idle := time.AfterFunc(idleTimeout, l.frames.Close)
	defer idle.Stop()
	defer time.AfterFunc(rekeyAfter-rand.N(rekeyAfter/4), l.frames.Close).Stop()
	for {
		frames, ok := l.frames.Take(ctx.Done())
		if !ok {
			return ctx.Err() != nil
		}
		idle.Stop()
		c := l.current(ctx, fail)
		l.unanswered.CompareAndSwap(0, int64(service.Now()))
		if err := l.write(c, withLatestHeartbeat(frames)); err != nil && l.isCurrent(c) {
			return true
		}
		idle.Reset(idleTimeout)
	}
}

// withLatestHeartbeat replaces the heartbeats that have gathered during a dial by the latest, because the
// member would answer each. It takes the place of the first, since the other frames need a session.
func withLatestHeartbeat(frames []node.SendFrame) []node.SendFrame {
	kept := frames[:0]
	first := -1
	for _, f := range frames {
		switch {
		case f.Heartbeat && first >= 0:
			kept[first] = f
		case f.Heartbeat:
			first = len(kept)
			kept = append(kept, f)
		default:
			kept = append(kept, f)
		}
	}
	return kept
}

// write writes frames to c, except for needless copies. The time limit counts for each
// write, so that a slow link still makes progress.
func (l *line) write(c *lineConn, frames []node.SendFrame) error {
	var data []byte
	for i, f := range frames {
		if !c.hasCopy(f, len(data)) {
			data = stream.AppendFrame(data, f.Data)
			c.backlog.Add(len(f.Data))
		}
		if len(data) < writeSize && i < len(frames)-1 {
			continue
		}
		limit := frameTimeout
		if f.Bulk {
			limit = stream.BulkTimeout
		}
		_ = c.SetWriteDeadline(time.Now().Add(limit))
		if _, err := c.Write(data); err != nil {
			return err
		}
		l.uplink.bytesOut.Add(uint64(len(data)))
		data = data[:0]
	}
	return nil
}

// hasCopy reports whether a copy of f is on its way. Gathered is how many bytes have yet to be written.
func (c *lineConn) hasCopy(f node.SendFrame, gathered int) bool {
	if f.Bulk {
		return !c.recent.Add(f.ID)
	}
	waits, _ := c.backlog.Offer(time.Now(), f.ID, len(f.Data), func() backlog.Sample {
		s := c.Sample()
		s.Waiting += gathered
		return s
	})
	return waits
}

// current returns the connection to write to. If that is of no use, it begins to replace it.
func (l *line) current(ctx context.Context, fail context.CancelFunc) *lineConn {
	u, now := l.uplink, service.Now()
	u.mu.Lock()
	defer u.mu.Unlock()
	since, searching := core.Instant(l.unanswered.Load()), l.route.key == [32]byte{}
	if since == 0 && !searching {
		l.patience = firstPatience
	}
	if since == 0 && !searching && now.Sub(l.conn.opened) >= calmAfter {
		u.lastHandshake.Store(0)
	}
	patience := u.stretch(l.patience)
	silent := since != 0 && now.Sub(max(since, l.conn.opened)) >= patience
	fruitless := searching && l.isFruitless(now, max(patience, fruitlessAfter))
	useless := l.route.kind == forSession && (silent || fruitless)
	if !useless || l.redialing || u.isQueued() {
		return l.conn
	}
	l.redialing = true
	u.env.Go(func() {
		replaced := l.dial(ctx, fail)
		if replaced && silent {
			u.closeOutputs()
		} else if !replaced {
			u.env.Sleep(time.Second)
		}
		u.mu.Lock()
		defer u.mu.Unlock()
		l.redialing = false
	})
	return l.conn
}

// isFruitless reports whether a search has long had answers that lead nowhere. The member that a
// balancer has chosen may be cut off from the leader. The caller holds Uplink.mu.
func (l *line) isFruitless(now core.Instant, patience time.Duration) bool {
	first := core.Instant(l.conn.answered.Load())
	return first != 0 && now.Sub(first) >= patience && l.uplink.atlas.isShared(l.route.to)
}

func (l *line) isCurrent(c *lineConn) bool {
	l.uplink.mu.Lock()
	defer l.uplink.mu.Unlock()
	return l.conn == c
}

// dial gives the line a new connection, and reports whether it could. The connection ends with
// ctx. If it breaks while it is the current one, fail is called.
func (l *line) dial(ctx context.Context, fail context.CancelFunc) bool {
	u := l.uplink
	u.mu.Lock()
	r := l.route
	u.mu.Unlock()
	g, err := u.dial(ctx, u.atlas.withKey(r.to, r.key), head{kind: r.kind})
	if err != nil {
		return false
	}
	c := &lineConn{Guest: g, opened: service.Now()}
	if !l.install(c, r) {
		_ = g.Close()
		return false
	}
	stop := context.AfterFunc(ctx, func() { _ = g.Close() })
	u.env.Go(func() {
		l.read(r.to, c)
		stop()
		_ = g.Close()
		if l.isCurrent(c) {
			fail()
		}
	})
	return true
}

// install makes c, which was dialed for r, the current connection, unless the line has another
// route by now.
func (l *line) install(c *lineConn, r route) bool {
	l.uplink.mu.Lock()
	defer l.uplink.mu.Unlock()
	if l.route != r {
		return false
	}
	if old := l.conn; old != nil {
		time.AfterFunc(retireAfter, func() { _ = old.Close() })
		l.patience = min(2*l.patience, lastPatience)
	}
	l.conn = c
	return true
}

func (l *line) read(from netip.AddrPort, c *lineConn) {
	for r := stream.NewFrameReader(c); ; {
		data, err := r.Next()
		if err != nil {
			return
		}
		l.unanswered.Store(0)
		c.answered.CompareAndSwap(0, int64(service.Now()))
		l.uplink.bytesIn.Add(uint64(len(data)))
		if !l.uplink.deliver(node.Frame{From: from, Peer: core.NodeID(c.Peer), Key: c.Key, Data: data}, nil) {
			return
		}
	}
}

package workerlink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/netutil/proxy"
	"hb/netutil/stream"
)

const (
	// connectHeadStart is how long a way may be without a TCP connection before the next is tried
	// beside it.
	connectHeadStart = 300 * time.Millisecond
	// repeatHeadStart replaces it if the next way repeats an earlier one.
	repeatHeadStart = time.Second
	// handshakeHeadStart is the same for a way that has one. It doubles with each such way, so that
	// workers do not add to the load of a member that is slow.
	handshakeHeadStart = 1500 * time.Millisecond
	// queueMemory is how long a worker still counts as queued after its turn. In a tunnel, a second handshake follows.
	queueMemory = time.Second
	// slowHandshakes is for how many handshakes like the last a worker waits at least.
	slowHandshakes = 4
	// maxUnreachable is how many relays must fail to reach a member before a dial gives up.
	maxUnreachable = 2
)

var errOtherMember = errors.New("another member answers there")

// A finalError is the failure of a way after which no further way is worth trying.
type finalError struct{ error }

// Unwrap returns the failure.
func (e finalError) Unwrap() error { return e.error }

// race tries the ways one after the other, and returns the first connection that comes about. A
// way that is slow stays in the race. Try calls connected once it has a TCP connection; the next
// way then waits for firstHeadStart, and for as long as queued reports that a member makes this worker
// wait. The error is that of the way which has come furthest.
func race(ctx context.Context, ways []way, firstHeadStart time.Duration, queued func() bool, try func(ctx context.Context, w way, connected func()) (net.Conn, error)) (net.Conn, way, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		index     int
		connected bool
		conn      net.Conn
		err       error
	}
	results, progress := make(chan result), make(chan struct{})
	run := func(index int, w way) {
		r := result{index: index}
		r.conn, r.err = try(ctx, w, func() {
			r.connected = true
			select {
			case progress <- struct{}{}:
			case <-ctx.Done():
			}
		})
		select {
		case results <- r:
		case <-ctx.Done():
			if r.err == nil {
				_ = r.conn.Close()
			}
		}
	}
	next := time.NewTimer(0)
	defer next.Stop()
	var directErr, proxyErr, memberErr error
	headStart := firstHeadStart
	open := 0 // ways that have a TCP connection, and have not ended
	for started, ended := 0, 0; ended < len(ways); {
		select {
		case <-next.C:
			if open > 0 && queued() {
				next.Reset(firstHeadStart)
			} else if started < len(ways) {
				go run(started, ways[started])
				started++
				next.Reset(connectHeadStart)
				if started < len(ways) && slices.Contains(ways[:started], ways[started]) {
					next.Reset(repeatHeadStart)
				}
			}
		case <-progress:
			open++
			next.Reset(headStart)
			headStart *= 2
		case r := <-results:
			ended++
			switch {
			case r.err == nil:
				return r.conn, ways[r.index], nil
			case r.connected:
				open--
				memberErr = cmp.Or(memberErr, r.err)
				headStart = max(headStart/2, firstHeadStart)
			case ways[r.index].proxied:
				proxyErr = cmp.Or(proxyErr, r.err)
			default:
				directErr = cmp.Or(directErr, r.err)
			}
			if _, final := errors.AsType[finalError](r.err); final {
				ways = ways[:started]
			}
			if r.index == started-1 || ended == started {
				next.Reset(0)
			}
		case <-ctx.Done():
			return nil, way{}, ctx.Err()
		}
	}
	return nil, way{}, cmp.Or(memberErr, proxyErr, directErr, errors.New("there is no way to its address"))
}

// reach opens a connection to the port of a target: directly, through the proxy, or through
// another member. If secure is set, the result is a stream.Guest. Otherwise the caller has yet to
// begin TLS.
func (u *Uplink) reach(ctx context.Context, t target, secure bool) (net.Conn, way, error) {
	var unreachable atomic.Int32
	return race(ctx, u.atlas.waysTo(t, time.Now()), u.stretch(handshakeHeadStart), u.isQueued, func(ctx context.Context, w way, connected func()) (net.Conn, error) {
		tcp, err := u.connect(ctx, w)
		if w.addr == t.addr && errors.Is(err, syscall.ECONNREFUSED) && u.atlas.refused(t, time.Now()) {
			return nil, finalError{err}
		}
		if err != nil {
			return nil, err
		}
		connected()
		if !secure && w.addr == t.addr {
			return tcp, nil
		}
		conn, err := u.continueTo(ctx, tcp, t, secure)
		if err == nil {
			return conn, nil
		}
		_ = tcp.Close()
		if w.addr != t.addr {
			err = fmt.Errorf("through %s: %w", u.describe(w), err)
		}
		if errors.Is(err, tunnelRefused) {
			u.atlas.absent(t.id, time.Now())
			return nil, finalError{err}
		}
		if errors.Is(err, tunnelUnreachable) && unreachable.Add(1) >= maxUnreachable {
			return nil, finalError{err}
		}
		return nil, err
	})
}

// connect opens the TCP connection of a way.
func (u *Uplink) connect(ctx context.Context, w way) (net.Conn, error) {
	if w.proxied {
		return u.options.Proxy.Connect(ctx, u.hostPort(w.addr))
	}
	tcp, err := stream.DialTCP(ctx, w.addr)
	if err != nil {
		return nil, err
	}
	return tcp, nil
}

// continueTo finds out which member answers on tcp. If that is not the target, it asks for a tunnel.
func (u *Uplink) continueTo(ctx context.Context, tcp net.Conn, t target, secure bool) (net.Conn, error) {
	g, err := u.handshake(ctx, tcp)
	switch {
	case err != nil:
		return nil, err
	case secure && (t.key == [32]byte{} || g.Key == t.key):
		return g, nil
	case t.id == 0:
		return nil, errOtherMember
	}
	if err := requestTunnel(ctx, g, t.id); err != nil {
		return nil, err
	}
	if !secure {
		return g, nil
	}
	inner, err := u.handshake(ctx, g)
	if err == nil && inner.Key != t.key {
		err = errOtherMember
	}
	return inner, err
}

// handshake begins TLS with a member, and records how long that has taken.
func (u *Uplink) handshake(ctx context.Context, conn net.Conn) (stream.Guest, error) {
	began := time.Now()
	queued := false
	g, err := u.guard.HandshakeAsGuest(ctx, conn, stream.GuestOptions{
		Urgent: u.leased.Load(),
		Queued: func() {
			queued = true
			u.queued.Add(1)
		},
	})
	if queued {
		u.queuedUntil.Store(int64(service.Now().Add(queueMemory)))
		u.queued.Add(-1)
	}
	if err == nil {
		u.lastHandshake.Store(int64(time.Since(began)))
	}
	return g, err
}

// isQueued reports whether a member makes a handshake of this worker wait for its turn. That member is
// alive, so a further connection would only lengthen its queue. The handshake's time limit bounds the wait.
// A worker with a lease has too little time to rely on one member.
func (u *Uplink) isQueued() bool {
	waits := u.queued.Load() > 0 || service.Now() < core.Instant(u.queuedUntil.Load())
	return waits && !u.leased.Load()
}

// stretch lengthens a time after which a worker opens a further connection, if its last handshake was
// slow. A slow link does not tell a worker that it has to wait.
func (u *Uplink) stretch(d time.Duration) time.Duration {
	return max(d, min(slowHandshakes*time.Duration(u.lastHandshake.Load()), lastPatience))
}

// dial opens a connection to a target, and says what it is for.
func (u *Uplink) dial(ctx context.Context, t target, h head) (stream.Guest, error) {
	conn, w, err := u.reach(ctx, t, true)
	if err != nil {
		if ctx.Err() == nil {
			u.logFailure(t, err)
		}
		return stream.Guest{}, err
	}
	g := conn.(stream.Guest)
	if err := writeHead(g, h); err != nil {
		_ = g.Close()
		return stream.Guest{}, err
	}
	detour := u.atlas.worked(w, core.NodeID(g.Peer), time.Now())
	u.logSuccess(t, w, detour)
	return g, nil
}

// DialAnonymous opens a connection to HOST:PORT on which TLS has not begun, as for renewing a
// certificate. To reach a member's own address, it may use a tunnel.
func (u *Uplink) DialAnonymous(ctx context.Context, hostPort string) (net.Conn, error) {
	addr, err := netip.ParseAddrPort(hostPort)
	if err != nil || u.atlas.isShared(addr) {
		return u.options.Proxy.Dial(ctx, hostPort)
	}
	conn, _, err := u.reach(ctx, u.atlas.at(addr), false)
	return conn, err
}

// hostPort returns an address as the proxy gets it. That of a seed is its name.
func (u *Uplink) hostPort(addr netip.AddrPort) string {
	if u.options.SeedName != nil {
		return cmp.Or(u.options.SeedName(addr), addr.String())
	}
	return addr.String()
}

func (u *Uplink) describe(w way) string {
	if w.proxied {
		return fmt.Sprintf("the proxy %v and %s", u.options.Proxy, u.hostPort(w.addr))
	}
	return w.addr.String()
}

// failureKey identifies a line about a failed dial. A member that was down may be back with another
// authority, so a failed handshake is news.
func failureKey(addr netip.AddrPort, dialing bool) string { return fmt.Sprint(addr, dialing) }

func (u *Uplink) logFailure(t target, err error) {
	op, ok := errors.AsType[*net.OpError](err)
	dialing := ok && op.Op == "dial"
	if _, proxied := errors.AsType[*proxy.Error](err); (dialing || proxied) && t.key == [32]byte{} && u.atlas.isDetoured(t.addr) {
		return // the search for the leader tries the members' own addresses, too
	}
	where := t.addr.String()
	if proxy.IsAlias(t.addr) {
		where = u.hostPort(t.addr)
	}
	if dialing {
		err = linux.Errno(err)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.logged.First(failureKey(t.addr, dialing)) {
		u.env.Log(true, fmt.Sprintf("this worker cannot connect to the member at %s: %v", where, err))
	}
}

func (u *Uplink) logSuccess(t target, w way, detour bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.logged, failureKey(t.addr, true))
	delete(u.logged, failureKey(t.addr, false))
	if !detour || t.id == 0 {
		return
	}
	text := fmt.Sprintf("this worker reaches %s through %s", t.name, u.describe(w))
	if u.logged.First(text) {
		u.env.Log(false, text)
	}
}

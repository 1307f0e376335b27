package workerlink

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"

	"hb/core/daemon/service"
	"hb/core/metric"
	"hb/core/node"
	"hb/netutil/proxy"
	"hb/netutil/stream"
)

// UplinkOptions configures an Uplink. The zero value is one without a proxy.
type UplinkOptions struct {
	Proxy *proxy.Proxy
	// SeedName returns the HOST:PORT of the seed that has an address, or "".
	SeedName func(netip.AddrPort) string
}

// An Uplink holds a worker's connections to members. It listens on no port.
type Uplink struct {
	env     service.Env
	guard   *stream.Guard
	deliver Deliver
	options UplinkOptions
	calls   *stream.Calls
	atlas   atlas

	bytesIn, bytesOut atomic.Uint64
	lastHandshake     atomic.Int64 // a time.Duration
	queued            atomic.Int32 // handshakes that wait for their turn at a member
	queuedUntil       atomic.Int64 // a core.Instant; see queueMemory
	leased            atomic.Bool  // by the last heartbeat

	mu     sync.Mutex // taken before that of the atlas
	lines  map[route]*line
	logged service.LogOnce
}

// NewUplink returns an Uplink without connections.
func NewUplink(env service.Env, guard *stream.Guard, deliver Deliver, o UplinkOptions) *Uplink {
	u := &Uplink{
		env: env, guard: guard, deliver: deliver, options: o, calls: stream.NewCalls(&net.TCPAddr{}),
		lines: map[route]*line{}, logged: service.LogOnce{},
	}
	u.atlas.setContacts(node.SetContacts{})
	u.atlas.proxied = func(addr netip.AddrPort) bool {
		return o.Proxy != nil && o.Proxy.Serves(u.hostPort(addr))
	}
	return u
}

// Start serves the calls of members with mux.
func (u *Uplink) Start(mux *http.ServeMux) { serveHTTP(u.env, u.calls, mux, 0) }

// SetContacts replaces the seeds and members through which the Uplink may connect.
func (u *Uplink) SetContacts(f node.SetContacts) { u.atlas.setContacts(f) }

// Call opens a connection for HTTP to the member that has an address, by any way that works.
func (u *Uplink) Call(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	g, err := u.dial(ctx, u.atlas.at(to), head{kind: forBlobs})
	if err != nil {
		return nil, err
	}
	return g, nil
}

// AnswerCall connects to a member, and serves its requests in the background.
func (u *Uplink) AnswerCall(f node.AnswerCall) {
	u.env.Go(func() {
		g, err := u.dial(u.env.Context, u.atlas.withKey(f.To, f.Key), head{forCall, f.Call})
		if err != nil {
			return // the member asks again
		}
		if g.Key == f.Key {
			u.calls.ServeGuest(u.env.Context, g)
		}
		_ = g.Close()
	})
}

// SendFrame queues a frame, and connects to its member if need be.
func (u *Uplink) SendFrame(f node.SendFrame) {
	if f.Heartbeat {
		u.leased.Store(f.Leased)
	}
	r, limit := route{f.To, f.Key, forSession}, maxFrames
	if f.Bulk {
		r.kind, limit = forOutput, maxChunks
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	startsSearch := f.Heartbeat && r.key == [32]byte{} && u.lines[r] == nil
	if startsSearch && u.expectsSession() {
		return // the worker asks again if that session comes to nothing
	}
	if l := u.lineFor(r); l.frames.Len() < limit {
		l.frames.Put(f)
	}
}

// expectsSession reports whether a session is about to open, so that a search for the leader would only
// add a handshake. The caller holds u.mu.
func (u *Uplink) expectsSession() bool {
	if u.leased.Load() {
		return false
	}
	for r, l := range u.lines { // any will do, in any order
		if r.kind != forSession || l.conn != nil {
			continue
		}
		justNamed := r.key != [32]byte{} && service.Now().Sub(l.created) < handshakeHeadStart
		if justNamed || u.isQueued() {
			return true
		}
	}
	return false
}

// lineFor returns the line of a route. It takes over one on which the search for the leader has
// found the route's member, or else starts one. The caller holds u.mu.
func (u *Uplink) lineFor(r route) *line {
	if l := u.lines[r]; l != nil {
		return l
	}
	l := u.lines[route{to: r.to, kind: r.kind}]
	if l != nil && l.conn != nil && l.conn.Key == r.key {
		delete(u.lines, l.route)
		l.route = r
	} else {
		l = &line{uplink: u, route: r, frames: service.NewMailbox[node.SendFrame](), patience: firstPatience, created: service.Now()}
		u.env.Go(func() { u.runLine(l) })
	}
	u.lines[r] = l
	return l
}

// runLine runs a line, and tells the node if a session has failed.
func (u *Uplink) runLine(l *line) {
	failed := l.run()
	u.mu.Lock()
	r := l.route
	delete(u.lines, r)
	lost := failed && r.kind == forSession
	for other := range u.lines { // any will do, in any order
		if r.key == [32]byte{} && other.to == r.to && other.kind == forSession {
			lost = false // the node would give up the leader at the same address
		}
	}
	u.mu.Unlock()
	if lost {
		u.env.Tell(node.StreamLost{To: r.to})
	}
}

// closeOutputs ends the lines for output. They get no answers, so they would not notice that they
// were lost together with a session.
func (u *Uplink) closeOutputs() {
	u.mu.Lock()
	defer u.mu.Unlock()
	for r, l := range u.lines { // each on its own, in any order
		if r.kind == forOutput && l.conn != nil {
			_ = l.conn.Close()
		}
	}
}

// Metrics returns the counters of frames.
func (u *Uplink) Metrics() []metric.Family {
	moved := map[string]uint64{"in": u.bytesIn.Load(), "out": u.bytesOut.Load()}
	return []metric.Family{metric.By("hb_frame_bytes_total", "Bytes of frames from and to members.", "counter", "direction", []string{"in", "out"}, moved)}
}

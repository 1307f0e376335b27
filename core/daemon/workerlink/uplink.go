package workerlink

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/metric"
	"hb/core/node"
	"hb/netutil/stream"
)

const (
	// maxFrames and maxChunks are how many frames may wait for a connection. Further ones are lost.
	maxFrames = 4096
	maxChunks = 256
	// rekeyAfter is after how long a connection is replaced, for fresh keys and certificates.
	rekeyAfter = time.Hour
)

// An Uplink holds a worker's connections to members. It listens on no port.
type Uplink struct {
	env     service.Env
	guard   *stream.Guard
	deliver Deliver
	calls   *stream.Calls

	bytesIn, bytesOut atomic.Uint64

	mu     sync.Mutex
	queues map[route]*service.Mailbox[node.SendFrame]
	logged service.LogOnce
}

// A route names one connection for frames.
type route struct {
	to   netip.AddrPort
	kind byte
}

// NewUplink returns an Uplink without connections.
func NewUplink(env service.Env, guard *stream.Guard, deliver Deliver) *Uplink {
	return &Uplink{
		env: env, guard: guard, deliver: deliver, calls: stream.NewCalls(&net.TCPAddr{}),
		queues: map[route]*service.Mailbox[node.SendFrame]{}, logged: service.LogOnce{},
	}
}

// Start serves the calls of members with mux.
func (u *Uplink) Start(mux *http.ServeMux) { serveHTTP(u.env, u.calls, mux, 0) }

func (u *Uplink) dial(ctx context.Context, to netip.AddrPort, kind byte, number uint64) (stream.Guest, error) {
	g, err := u.guard.DialAsGuest(ctx, to)
	if err == nil {
		if _, err = g.Write(binary.BigEndian.AppendUint64([]byte{kind}, number)); err != nil {
			_ = g.Close()
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	// A member that was down may be back with another authority, so a failed handshake is news.
	key := func(dialing bool) string { return fmt.Sprint(to, dialing) }
	op, ok := errors.AsType[*net.OpError](err)
	if err == nil {
		delete(u.logged, key(true))
		delete(u.logged, key(false))
	} else if ctx.Err() == nil && u.logged.First(key(ok && op.Op == "dial")) {
		u.env.Log(true, fmt.Sprintf("this worker cannot connect to the member at %v: %v", to, linux.Errno(err)))
	}
	return g, err
}

// Call opens a connection on which a member serves blobs.
func (u *Uplink) Call(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	g, err := u.dial(ctx, to, forBlobs, 0)
	if err != nil {
		return nil, err
	}
	return g, nil
}

// AnswerCall connects to a member, and serves its requests in the background.
func (u *Uplink) AnswerCall(f node.AnswerCall) {
	u.env.Go(func() {
		g, err := u.dial(u.env.Context, f.To, forCall, f.Call)
		if err != nil {
			return // the member asks again
		}
		if g.Key == f.Key {
			u.calls.ServeGuest(u.env.Context, g)
		}
		_ = g.Close()
	})
}

// SendFrame queues a frame, and connects to its address if need be.
func (u *Uplink) SendFrame(f node.SendFrame) {
	r, limit := route{f.To, forSession}, maxFrames
	if f.Bulk {
		r.kind, limit = forOutput, maxChunks
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	q := u.queues[r]
	if q == nil {
		q = service.NewMailbox[node.SendFrame]()
		u.queues[r] = q
		u.env.Go(func() {
			failed := u.run(r, q)
			u.mu.Lock()
			delete(u.queues, r)
			u.mu.Unlock()
			if failed && r.kind == forSession {
				u.env.Tell(node.StreamLost{To: r.to})
			}
		})
	}
	if q.Len() < limit {
		q.Put(f)
	}
}

// run sends the frames of q on one connection until that is idle or old, or fails.
func (u *Uplink) run(r route, q *service.Mailbox[node.SendFrame]) (failed bool) {
	g, err := u.dial(u.env.Context, r.to, r.kind, 0)
	if err != nil {
		return true
	}
	ctx, cancel := context.WithCancel(u.env.Context)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = g.Close() })
	u.env.Go(func() {
		defer cancel()
		u.read(r.to, g)
	})
	idle := time.AfterFunc(idleTimeout, q.Close)
	defer idle.Stop()
	defer time.AfterFunc(rekeyAfter-rand.N(rekeyAfter/4), q.Close).Stop()
	for {
		frames, ok := q.Take(ctx.Done())
		if !ok {
			return ctx.Err() != nil
		}
		var data []byte
		for _, f := range frames {
			if f.Key == g.Key || f.Key == [32]byte{} {
				data = stream.AppendFrame(data, f.Data)
			}
		}
		idle.Stop()
		if _, err := g.Write(data); err != nil { // the socket has a timeout of its own
			return true
		}
		idle.Reset(idleTimeout)
		u.bytesOut.Add(uint64(len(data)))
	}
}

func (u *Uplink) read(from netip.AddrPort, g stream.Guest) {
	for r := stream.NewFrameReader(g); ; {
		data, err := r.Next()
		if err != nil || !u.deliver(node.Frame{From: from, Peer: core.NodeID(g.Peer), Key: g.Key, Data: data}, nil) {
			return
		}
		u.bytesIn.Add(uint64(len(data)))
	}
}

// Metrics returns the counters of frames.
func (u *Uplink) Metrics() []metric.Family {
	moved := map[string]uint64{"in": u.bytesIn.Load(), "out": u.bytesOut.Load()}
	return []metric.Family{metric.By("hb_frame_bytes_total", "Bytes of frames from and to members.", "counter", "direction", []string{"in", "out"}, moved)}
}

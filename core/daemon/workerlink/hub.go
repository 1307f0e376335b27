package workerlink

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/node"
	"hb/netutil/stream"
)

const (
	// maxFrame is the largest frame of a worker: a chunk of output has half as much.
	maxFrame = 512 << 10
	// window is how many frames of a connection may wait for the node. One above smallFrame counts
	// for all of them.
	window     = 8
	smallFrame = 16 << 10
	// maxSessions limits a worker's connections for frames.
	maxSessions = 6
	// reservedFiles is how many file descriptors the rest of a member may need.
	reservedFiles = 8192
)

// A Hub holds the connections that workers have opened to a member. It is safe for concurrent use.
type Hub struct {
	env     service.Env
	deliver Deliver
	blobs   *stream.Calls
	tunnels atomic.Int64 // that are open

	mu      sync.Mutex
	free    int // connections
	workers map[identity]*worker
	pools   map[string]*pool
	refused []*conn // oldest first
	calls   map[uint64]*call
	missed  map[core.NodeID]time.Time // when a call last timed out, unless the worker has answered since
}

type identity struct {
	id  core.NodeID
	key [32]byte
}

// A worker has at least one connection.
type worker struct {
	conns   []*conn   // oldest first
	tunnels int       // how many of them are tunnels
	resume  time.Time // before this, its frames are not read
}

// A conn is an accepted connection. Hub.mu guards all but Guest, who and cancel.
type conn struct {
	stream.Guest
	who      identity
	cancel   context.CancelFunc // ends its tunnel; may be nil
	pool     *pool              // nil until it is admitted
	released bool               // it has lost its place in the pool

	frames           bool // it brings frames
	session          bool // and takes them
	outbox           outbox
	writing, closing bool
}

// Close closes the connection, and any tunnel in it.
func (c *conn) Close() error {
	if c.cancel != nil {
		c.cancel()
	}
	return c.Guest.Close()
}

// NewHub returns a Hub without connections.
func NewHub(env service.Env, deliver Deliver) *Hub {
	files := linux.MaxOpenFiles()
	return &Hub{
		env: env, deliver: deliver, blobs: stream.NewCalls(&net.TCPAddr{}), free: min(max(files/8, files-reservedFiles), 3*ledger.MaxWorkers),
		workers: map[identity]*worker{}, pools: map[string]*pool{}, calls: map[uint64]*call{}, missed: map[core.NodeID]time.Time{},
	}
}

// Serve serves one connection of a worker, and returns when the connection ends. If the connection
// cannot be served, Serve returns the reason for the caller to log. It returns nil if the node has
// refused the worker, because the node has then logged the refusal itself.
func (h *Hub) Serve(ctx context.Context, g stream.Guest) error {
	open, cancel := context.WithCancel(ctx)
	defer cancel()
	c := &conn{Guest: g, who: identity{core.NodeID(g.Peer), g.Key}, cancel: cancel}
	if err := h.add(c); err != nil {
		return err
	}
	defer h.remove(c)
	head, err := h.open(ctx, c)
	if errors.Is(err, errRefused) {
		return nil
	}
	if err != nil {
		return err
	}
	switch head.kind {
	case forSession, forOutput:
		h.readFrames(ctx, c, head.kind == forSession)
	case forBlobs:
		h.blobs.ServeGuest(ctx, g)
	case forCall:
		h.answered(ctx, c.who, g, head.number)
	case forTunnel:
		h.relay(open, c, core.NodeID(head.number))
	default:
		return fmt.Errorf("a worker asks for a connection of the unknown kind %q", head.kind)
	}
	return nil
}

// A head is what a worker sends first.
type head struct {
	kind   byte
	number uint64
}

func writeHead(w io.Writer, h head) error {
	_, err := w.Write(binary.BigEndian.AppendUint64([]byte{h.kind}, h.number))
	return err
}

func readHead(c *conn, timeout time.Duration) (head, error) {
	var b [9]byte
	_ = c.SetReadDeadline(time.Now().Add(timeout))
	_, err := io.ReadFull(c, b[:])
	_ = c.SetReadDeadline(time.Time{})
	return head{b[0], binary.BigEndian.Uint64(b[1:])}, err
}

// limitSessions marks c as carrying frames, and closes the worker's oldest such connection if it has too many.
func (h *Hub) limitSessions(c *conn, session bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.frames, c.session = true, session
	if all := slices.DeleteFunc(slices.Clone(h.workers[c.who].conns), func(c *conn) bool { return !c.frames }); len(all) > maxSessions {
		all[0].frames = false
		_ = all[0].Close()
	}
}

// readFrames passes the frames of c to the node. Few of them wait there at a time, and
// few of its pool, so a worker that floods this member does not crowd out the others.
func (h *Hub) readFrames(ctx context.Context, c *conn, session bool) {
	h.limitSessions(c, session)
	r, handled := stream.NewFrameReader(c), make(chan struct{}, window)
	r.Limit = maxFrame
	done := func() {
		<-c.pool.window
		handled <- struct{}{}
	}
	for waiting := 0; ; {
		_ = c.SetReadDeadline(time.Now().Add(3 * idleTimeout))
		data, err := r.Next()
		if err != nil || !h.awaitTurn(ctx, c) {
			return
		}
		if !h.deliver(node.WorkerFrame{From: c.From(), Peer: c.who.id, Key: c.who.key, Data: data}, done) {
			return
		}
		for waiting++; waiting == window || waiting > 0 && len(data) > smallFrame; waiting-- {
			select {
			case <-handled:
			case <-ctx.Done():
				return
			}
		}
	}
}

// awaitTurn waits until the worker's pause is over, and takes a place in its pool's window. It
// reports false if ctx ends first.
func (h *Hub) awaitTurn(ctx context.Context, c *conn) bool {
	h.mu.Lock()
	pause := time.Until(h.workers[c.who].resume)
	h.mu.Unlock()
	if pause > 0 && !h.env.Sleep(pause) {
		return false
	}
	select {
	case c.pool.window <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// Pause delays the further frames of a worker.
func (h *Hub) Pause(f node.PauseWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w := h.workers[identity{f.Node, f.Key}]; w != nil {
		w.resume = time.Now().Add(f.For)
	}
}

// Send queues a frame for a worker.
func (h *Hub) Send(f node.SendToWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range cmp.Or(h.workers[identity{f.Node, f.Key}], &worker{}).conns {
		if !c.session || c.From() != f.On && f.On.IsValid() {
			continue
		}
		if !c.closing && c.outbox.add(f, c.Sample) {
			h.env.Go(func() { h.env.Tell(node.Backlogged{Worker: f.Node}) }) // the loop cannot wait for itself
		}
		if !c.closing && !c.writing {
			c.writing = true
			h.env.Go(func() { h.write(c) })
		}
	}
}

// write sends what is queued for c, until nothing is.
func (h *Hub) write(c *conn) {
	for {
		h.mu.Lock()
		data := c.outbox.take()
		closing := c.closing
		c.writing = len(data) > 0
		if !closing {
			_ = c.SetWriteDeadline(time.Now().Add(writeTimeout))
		}
		h.mu.Unlock()
		if len(data) == 0 {
			if closing {
				_ = c.Close()
			}
			return
		}
		if _, err := c.Write(data); err != nil {
			_ = c.Close()
			return
		}
	}
}

// Disconnect closes a worker's connections. Queued frames get a second to leave.
func (h *Hub) Disconnect(f node.DisconnectWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range cmp.Or(h.workers[identity{f.Node, f.Key}], &worker{}).conns {
		if !c.writing {
			_ = c.Close()
		} else if !c.closing {
			_ = c.SetWriteDeadline(time.Now().Add(time.Second))
		}
		c.closing = true
	}
}

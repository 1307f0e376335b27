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
	// maxQueued is how many bytes may wait for a worker. Further frames are lost.
	maxQueued = 2 << 20
	// maxPerWorker limits the connections of one worker, and maxSessions those for frames among them.
	maxPerWorker = 48
	maxSessions  = 6
	// reservedFiles is how many file descriptors the rest of a member may need.
	reservedFiles = 8192
)

// A Hub holds the connections that workers have opened to a member. It is safe for concurrent use.
type Hub struct {
	env     service.Env
	deliver Deliver
	blobs   *stream.Calls

	mu      sync.Mutex
	free    int // connections
	workers map[identity]*worker
	calls   map[uint64]*call
	missed  map[core.NodeID]time.Time // when a call last timed out, unless the worker has answered since
}

type identity struct {
	id  core.NodeID
	key [32]byte
}

// A worker has at least one connection.
type worker struct {
	conns []*conn // oldest first
}

// A conn is an accepted connection. Hub.mu guards all but Guest.
type conn struct {
	stream.Guest
	frames           bool // it brings frames
	session          bool // and takes them
	queued           []byte
	writing, closing bool
}

// NewHub returns a Hub without connections.
func NewHub(env service.Env, deliver Deliver) *Hub {
	files := linux.MaxOpenFiles()
	return &Hub{
		env: env, deliver: deliver, blobs: stream.NewCalls(&net.TCPAddr{}), free: min(max(files/8, files-reservedFiles), 3*ledger.MaxWorkers),
		workers: map[identity]*worker{}, calls: map[uint64]*call{}, missed: map[core.NodeID]time.Time{},
	}
}

// Serve serves a worker's connection until it ends. It returns an error if it refuses it.
func (h *Hub) Serve(ctx context.Context, g stream.Guest) error {
	who, c := identity{core.NodeID(g.Peer), g.Key}, &conn{Guest: g}
	if err := h.add(who, c); err != nil {
		return err
	}
	defer h.remove(who, c)
	var head [9]byte
	_ = c.SetReadDeadline(time.Now().Add(openTimeout))
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return err
	}
	_ = c.SetReadDeadline(time.Time{})
	switch head[0] {
	case forSession, forOutput:
		h.readFrames(ctx, who, c, head[0] == forSession)
	case forBlobs:
		h.blobs.ServeGuest(ctx, g)
	case forCall:
		h.answered(ctx, who, g, binary.BigEndian.Uint64(head[1:]))
	default:
		return fmt.Errorf("a worker asks for a connection of the unknown kind %q", head[0])
	}
	return nil
}

func (h *Hub) add(who identity, c *conn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := cmp.Or(h.workers[who], &worker{})
	if h.free == 0 || len(w.conns) >= maxPerWorker {
		return errors.New("this worker, or all workers together, have too many connections")
	}
	h.free--
	h.workers[who], w.conns = w, append(w.conns, c)
	return nil
}

func (h *Hub) remove(who identity, c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.free++
	w := h.workers[who]
	if w.conns = slices.DeleteFunc(w.conns, func(other *conn) bool { return other == c }); len(w.conns) == 0 {
		delete(h.workers, who)
	}
}

// limitSessions marks c as carrying frames, and closes the worker's oldest such connection if it has too many.
func (h *Hub) limitSessions(who identity, c *conn, session bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c.frames, c.session = true, session
	if all := slices.DeleteFunc(slices.Clone(h.workers[who].conns), func(c *conn) bool { return !c.frames }); len(all) > maxSessions {
		all[0].frames = false
		_ = all[0].Close()
	}
}

// readFrames passes the frames of c to the node. Few of them wait there at a time, so a worker
// that floods this member does not crowd out the others.
func (h *Hub) readFrames(ctx context.Context, who identity, c *conn, session bool) {
	h.limitSessions(who, c, session)
	r, handled := stream.NewFrameReader(c), make(chan struct{}, window)
	r.Limit = maxFrame
	done := func() { handled <- struct{}{} }
	for waiting := 0; ; {
		_ = c.SetReadDeadline(time.Now().Add(3 * idleTimeout))
		data, err := r.Next()
		if err != nil {
			return
		}
		if !h.deliver(node.WorkerFrame{From: c.From(), Peer: who.id, Key: who.key, Data: data}, done) {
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

// Send queues a frame for a worker.
func (h *Hub) Send(f node.SendToWorker) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, c := range cmp.Or(h.workers[identity{f.Node, f.Key}], &worker{}).conns {
		if c.session && (c.From() == f.On || !f.On.IsValid()) {
			h.queue(c, f.Data)
		}
	}
}

// queue adds a frame to those that wait for c. The caller holds h.mu.
func (h *Hub) queue(c *conn, frame []byte) {
	if c.closing || len(c.queued) > maxQueued {
		return
	}
	c.queued = stream.AppendFrame(c.queued, frame)
	if !c.writing {
		c.writing = true
		h.env.Go(func() { h.write(c) })
	}
}

// write sends what is queued for c, until nothing is.
func (h *Hub) write(c *conn) {
	for {
		h.mu.Lock()
		data, closing := c.queued, c.closing
		if c.queued, c.writing = nil, len(data) > 0; !closing {
			_ = c.SetWriteDeadline(time.Now().Add(writeTimeout))
		}
		h.mu.Unlock()
		if len(data) == 0 && !closing {
			return
		}
		if _, err := c.Write(data); err != nil || closing {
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

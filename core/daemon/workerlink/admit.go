package workerlink

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"hb/core/node/workers"
	"hb/netutil/stream"
)

const (
	// maxPerWorker limits the connections of one worker, apart from its tunnels.
	maxPerWorker = 48
	// maxRefused limits the connections of machines that are no workers. They stay for at most
	// refusalTimeout, to read why.
	maxRefused     = 32
	refusalTimeout = 2 * time.Second
	// poolWindow is how many frames of one pool may wait for the node: a quarter of its queue.
	poolWindow = 256
)

var (
	errTooMany = errors.New("this worker, or its pool, has too many connections")
	errRefused = errors.New("the machine is no worker of this cluster")
)

// A pool has at least one admitted connection.
type pool struct {
	name   string
	conns  []*conn       // oldest first
	window chan struct{} // has an element for each frame that waits for the node
}

// add registers a connection, so that Disconnect finds it even before it is admitted.
func (h *Hub) add(c *conn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := cmp.Or(h.workers[c.who], &worker{})
	if len(w.conns)-w.tunnels >= maxPerWorker {
		return errTooMany
	}
	w.conns = append(w.conns, c)
	h.workers[c.who] = w
	return nil
}

func (h *Hub) remove(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.release(c)
	w := h.workers[c.who]
	w.conns = without(w.conns, c)
	if len(w.conns) == 0 {
		delete(h.workers, c.who)
	}
}

func without(conns []*conn, c *conn) []*conn {
	return slices.DeleteFunc(conns, func(other *conn) bool { return other == c })
}

// open asks the node whose connection c is, gives it a place in that pool, and reads its head.
func (h *Hub) open(ctx context.Context, c *conn) (head, error) {
	a, err := h.ask(ctx, c, false)
	if err != nil {
		return head{}, err
	}
	if a.Pool == "" {
		return h.openUnknown(ctx, c, a.Refusal)
	}
	if err := h.admit(ctx, c, a.Pool); err != nil {
		return head{}, err
	}
	return readHead(c, openTimeout)
}

// openUnknown is open for a machine that this member's log does not have as a worker. A session gets
// the refusal at once. Other connections wait for the log, which may lag behind the worker's grant.
func (h *Hub) openUnknown(ctx context.Context, c *conn, refusal []byte) (head, error) {
	h.addRefused(c)
	defer h.removeRefused(c)
	limited, cancel := context.WithTimeout(ctx, refusalTimeout)
	defer cancel()
	hd, err := readHead(c, refusalTimeout)
	if err != nil {
		return hd, errRefused
	}
	if hd.kind == forSession {
		defer context.AfterFunc(limited, func() { _ = c.Close() })()
		// To close with unread input would reset the connection, and might destroy the refusal.
		_, _ = c.Write(stream.AppendFrame(nil, refusal))
		_ = c.CloseWrite()
		_, _ = io.CopyN(io.Discard, c, maxFrame)
		return hd, errRefused
	}
	a, err := h.ask(limited, c, true)
	if err != nil || a.Pool == "" {
		return hd, errRefused
	}
	return hd, h.admit(ctx, c, a.Pool)
}

func (h *Hub) ask(ctx context.Context, c *conn, confirm bool) (workers.Admission, error) {
	peer := workers.Peer{ID: c.who.id, Key: c.who.key, Conn: c.From()}
	a, ok := (<-h.env.Ask(ctx, workers.Admit{Peer: peer, Confirm: confirm})).Body.(workers.Admission)
	if !ok {
		return a, errRefused // the node is stopping, or has no leader to ask
	}
	return a, nil
}

// addRefused counts c among the refused connections, and closes the oldest if they are too many.
func (h *Hub) addRefused(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused = append(h.refused, c)
	if len(h.refused) > maxRefused {
		_ = h.refused[0].Close()
		h.refused = without(h.refused, h.refused[0])
	}
}

func (h *Hub) removeRefused(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.refused = without(h.refused, c)
}

// admit gives c a place in a pool, and tells the node if a pool has gone short for it.
func (h *Hub) admit(ctx context.Context, c *conn, name string) error {
	crowded := h.place(c, name)
	if crowded != "" {
		_ = h.env.Check(ctx, workers.Crowded{Pool: crowded}) // it only informs the node
	}
	if crowded == name {
		return errTooMany
	}
	return nil
}

// place adds c to a pool. One pool may have all connections. When none is free, the largest pool
// loses its newest to a smaller one. The result names the pool that has lost one or was refused.
func (h *Hub) place(c *conn, name string) (crowded string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	own := h.pools[name]
	if own == nil {
		own = &pool{name: name, window: make(chan struct{}, poolWindow)}
	}
	if h.free == 0 {
		largest := own
		for _, p := range h.pools {
			if len(p.conns) > len(largest.conns) {
				largest = p
			}
		}
		if len(largest.conns) <= len(own.conns)+1 {
			return name
		}
		newest := largest.conns[len(largest.conns)-1]
		_ = newest.Close()
		h.release(newest)
		crowded = largest.name
	}
	h.free--
	h.pools[name] = own
	own.conns = append(own.conns, c)
	c.pool = own
	return crowded
}

// release stops counting c against its pool and against the limit on connections. It does nothing
// if c was never counted, or is already released. The caller holds h.mu.
func (h *Hub) release(c *conn) {
	if c.pool == nil || c.released {
		return
	}
	c.released = true
	h.free++
	c.pool.conns = without(c.pool.conns, c)
	if len(c.pool.conns) == 0 {
		delete(h.pools, c.pool.name)
	}
}

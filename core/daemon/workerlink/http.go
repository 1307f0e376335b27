package workerlink

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"hb/core"
	"hb/core/files/blobs"
	"hb/core/node/workers"
	"hb/netutil/stream"
)

const (
	// callRetry is how often a worker is asked to connect, and callTimeout for how long. That
	// outlasts a change of leader.
	callRetry   = time.Second
	callTimeout = 20 * time.Second
	// shortTimeout replaces callTimeout for missedMemory after a call has timed out.
	shortTimeout = 3 * time.Second
	missedMemory = time.Minute
	// refusalDelay slows a worker that asks for the blobs of others: each refusal takes a read from a quorum.
	refusalDelay = 100 * time.Millisecond
)

var errNoAnswer = errors.New("it does not connect to this member, directly or through another")

// Start begins to serve blobs to workers. Members is the handler that other members get.
func (h *Hub) Start(members http.Handler) {
	serveHTTP(h.env, h.blobs, h.routes(members), 2*writeTimeout)
}

// routes lists all that a worker may request: the blobs and inputs of its own open grants, and to hand over the
// results of its own attempts and have their copies checked.
func (h *Hub) routes(members http.Handler) http.Handler {
	granted := func(w http.ResponseWriter, r *http.Request) {
		peer, key := stream.Caller(r.Context())
		id, err := blobs.ParseID(r.PathValue("id"))
		if err != nil || strings.Trim(r.PathValue("piece"), "0123456789") != "" {
			http.Error(w, "expected the ID of a blob, and the number of a piece", http.StatusForbidden)
		} else if f := h.env.Check(r.Context(), workers.CheckBlob{Worker: core.NodeID(peer), Key: key, Blob: id[:]}); f != nil {
			h.env.Sleep(refusalDelay)
			http.Error(w, f.Message, http.StatusForbidden)
		} else {
			r.Header = http.Header{} // they would influence where members get pieces
			members.ServeHTTP(w, r.WithContext(blobs.WithGroup(r.Context(), h.groupOf(identity{core.NodeID(peer), key}))))
		}
	}
	mux := http.NewServeMux()
	for _, path := range []string{"", "/index", "/{piece}", "/{piece}/parts"} {
		mux.HandleFunc("GET /blobs/{id}"+path, granted)
	}
	mux.HandleFunc("GET /blobs/{id}/from", func(http.ResponseWriter, *http.Request) {}) // all pieces come from here
	mux.HandleFunc("GET /inputs", h.checkInputs(members))
	mux.HandleFunc("PUT /results/{fence}", h.checkUpload(members))
	mux.HandleFunc("POST /remind", h.checkWorker(members))
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "not for workers", http.StatusForbidden) })
	return mux
}

// groupOf returns the group whose slots a worker uses for files: its pool, and never the members'.
func (h *Hub) groupOf(who identity) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	if w := h.workers[who]; w != nil {
		for _, c := range w.conns {
			if c.pool != nil {
				return c.pool.name
			}
		}
	}
	return who.id.String() // it has just been disconnected
}

// A call waits for a worker to connect.
type call struct {
	worker core.NodeID
	conns  chan *calledConn
	done   <-chan struct{}
}

// A calledConn is a worker's answer to a call.
type calledConn struct {
	stream.Guest
	release context.CancelFunc
}

// Close implements net.Conn.
func (c *calledConn) Close() error {
	defer c.release()
	return c.Guest.Close()
}

// Call has the leader tell a worker to connect, and returns a connection for HTTP to it.
func (h *Hub) Call(ctx context.Context, id core.NodeID) (net.Conn, error) {
	timeout := h.timeout(id)
	if timeout == 0 {
		return nil, errNoAnswer
	}
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errNoAnswer)
	defer cancel()
	number, c := rand.Uint64(), &call{id, make(chan *calledConn), ctx.Done()}
	h.setCall(number, c)
	defer h.setCall(number, nil)
	for {
		body := (<-h.env.Ask(ctx, workers.Call{Worker: id, Number: number})).Body
		if f, refused := body.(*core.Fault); refused && ctx.Err() == nil {
			return nil, f
		}
		select {
		case conn := <-c.conns:
			if body == any(workers.Key(conn.Key)) {
				return conn, nil
			}
			_ = conn.Close()
		case <-time.After(callRetry):
		case <-ctx.Done():
			if errors.Is(context.Cause(ctx), errNoAnswer) {
				h.recordMiss(id)
			}
			return nil, context.Cause(ctx)
		}
	}
}

// timeout returns how long a call waits for a worker. It is short or zero after a missed call, so
// that a thousand files do not take a thousand timeouts.
func (h *Hub) timeout(id core.NodeID) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch age := time.Since(h.missed[id]); {
	case age < callRetry:
		return 0
	case age < missedMemory:
		return shortTimeout
	}
	return callTimeout
}

func (h *Hub) recordMiss(id core.NodeID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.missed, func(_ core.NodeID, at time.Time) bool { return time.Since(at) >= missedMemory })
	h.missed[id] = time.Now()
}

func (h *Hub) setCall(number uint64, c *call) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.calls, number)
	if c != nil {
		h.calls[number] = c
	}
}

// answered passes a connection to the Call that waits for it, and returns when it has been closed.
func (h *Hub) answered(ctx context.Context, who identity, g stream.Guest, number uint64) {
	h.mu.Lock()
	c := h.calls[number]
	delete(h.missed, who.id)
	h.mu.Unlock()
	if c == nil || c.worker != who.id {
		return
	}
	ctx, release := context.WithCancel(ctx)
	defer release()
	select {
	case c.conns <- &calledConn{g, release}:
		<-ctx.Done()
	case <-c.done:
	case <-ctx.Done():
	}
}

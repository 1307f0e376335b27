package control

import (
	"context"
	"io"
	"net/http"
	"reflect"
	"sync"
	"time"
)

// A crowd of runnable handlers would keep the node's loop, and the readers of its sockets, waiting for a
// processor. So the handlers of a server compute costly answers one at a time.
//
// No route has to ask for that. A read takes the turn when the node has given it a large reply, and gives the
// turn up whenever it waits for the node or for its client. Reads with small replies, and all changes, take none.

const (
	// largeReply is from how many items in its lists a reply of the node is large.
	largeReply = 64
	// turnLimit ends the turn of a handler that waits for something else, such as the disk.
	turnLimit = 500 * time.Millisecond
)

// A semaphore admits one holder at a time, in the order of their arrival.
type semaphore chan struct{}

func newSemaphore() semaphore { return make(semaphore, 1) }

// acquire waits until the caller is the holder. It returns false if the context ends first.
func (s semaphore) acquire(ctx context.Context) bool {
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s semaphore) release() { <-s }

// A turn is one request's share in the computing of its server. A change has a nil turn, which is never taken.
type turn struct {
	// It acquires route before server, so that routes alternate, and a crowd on one does not starve the others.
	route, server semaphore
	request       context.Context
	end           func() // nil unless it was taken; only the request's goroutine uses it
}

type turnKey struct{}

func turnOf(ctx context.Context) *turn {
	t, _ := ctx.Value(turnKey{}).(*turn)
	return t
}

// takingTurns returns the handler of a route whose reads share a semaphore with the other routes of their server.
func takingTurns(server semaphore, inner http.Handler) http.Handler {
	route := newSemaphore()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			t := &turn{route: route, server: server, request: r.Context()}
			defer t.yield()
			r = r.WithContext(context.WithValue(r.Context(), turnKey{}, t))
		}
		inner.ServeHTTP(w, r)
	})
}

// takeFor takes the turn if a value is large.
func (t *turn) takeFor(v any) error {
	if t == nil || t.end != nil || !isLarge(v) {
		return nil
	}
	return t.take()
}

// take waits for the turn. It returns an error if the request ends first.
func (t *turn) take() error {
	if !t.route.acquire(t.request) {
		return t.request.Err()
	}
	if !t.server.acquire(t.request) {
		t.route.release()
		return t.request.Err()
	}
	release := sync.OnceFunc(func() {
		t.server.release()
		t.route.release()
	})
	limit := time.AfterFunc(turnLimit, release)
	t.end = func() {
		limit.Stop()
		release()
	}
	return nil
}

// yield gives the turn up, and reports whether it had been taken.
func (t *turn) yield() bool {
	if t == nil || t.end == nil {
		return false
	}
	t.end()
	t.end = nil
	return true
}

// outOfTurn calls wait without the turn of a request. If the request had the turn, it then takes it again.
func outOfTurn(ctx context.Context, wait func()) {
	t := turnOf(ctx)
	had := t.yield()
	wait()
	if had {
		_ = t.take() // if the client has gone, the next question or write fails
	}
}

// A yieldingWriter writes to a client out of turn, so that a slow reader holds up nobody.
type yieldingWriter struct {
	ctx context.Context
	w   io.Writer
}

func (y yieldingWriter) Write(p []byte) (n int, err error) {
	outOfTurn(y.ctx, func() { n, err = y.w.Write(p) })
	return n, err
}

// isLarge reports whether a reply is a long list, or a struct that has such lists. Bytes are no items.
func isLarge(reply any) bool {
	v := reflect.Indirect(reflect.ValueOf(reply))
	if v.Kind() != reflect.Struct {
		return itemsIn(v) >= largeReply
	}
	items := 0
	for i := range v.NumField() {
		items += itemsIn(v.Field(i))
	}
	return items >= largeReply
}

func itemsIn(v reflect.Value) int {
	if v.Kind() == reflect.Map || v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 {
		return v.Len()
	}
	return 0
}

package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"sync"
	"time"
)

const (
	// downPatience is how long a peer that is down may make no progress. A node that stops counts as down
	// while it finishes its transfers.
	downPatience = 2 * time.Second
	// checkEvery is how often a request is checked.
	checkEvery = time.Second
)

// The errors of a request that was given up.
var (
	ErrStalled = errors.New("no progress")
	ErrDown    = errors.New("it is no longer up")
)

type phase int

const (
	queued  phase = iota // all connections to the host are in use
	waiting              // for the peer
	paused               // the caller does not read
)

type watchKey struct{}

// A watch applies the rule to one request.
type watch struct {
	Options
	transport *transport
	host      string
	ctx       context.Context
	cancel    context.CancelCauseFunc

	mu    sync.Mutex
	timer *time.Timer
	phase phase
	since time.Time
}

func (t *transport) newWatch(r *http.Request) *watch {
	w := &watch{transport: t, host: r.URL.Host, since: time.Now()}
	w.Options, _ = r.Context().Value(optionsKey{}).(Options)
	w.Patience = cmp.Or(w.Patience, Patience)
	if w.IsDown == nil {
		w.IsDown = func() bool { return t.isDown != nil && t.isDown(w.host) }
	}
	ctx := httptrace.WithClientTrace(context.WithValue(r.Context(), watchKey{}, w), &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { w.leaveQueue() },
		Got1xxResponse: func(status int, _ textproto.MIMEHeader) error {
			w.enter(waiting)
			if w.Progress != nil && status == http.StatusProcessing {
				w.Progress()
			}
			return nil
		},
	})
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(checkEvery, w.check)
	t.watches.Store(w, nil)
	return w
}

func (w *watch) enter(p phase) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.phase = p
	w.since = time.Now()
}

func (w *watch) leaveQueue() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.phase == queued {
		w.phase = waiting
		w.since = time.Now()
	}
}

// state returns the request's phase, and for how long it has lasted.
func (w *watch) state() (phase, time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.phase, time.Since(w.since)
}

func (w *watch) check() {
	p, silence := w.state()
	isSilent := p != paused && silence >= downPatience
	switch {
	case w.ctx.Err() != nil:
		w.stop()
	case p == waiting && silence >= w.Patience:
		err := fmt.Errorf("%w for %.0fs", ErrStalled, w.Patience.Seconds())
		w.transport.failQueued(w.host, err)
		w.cancel(err)
	case isSilent && w.IsDown():
		w.cancel(ErrDown)
	default:
		w.timer.Reset(checkEvery)
	}
}

// failQueued ends the requests that have waited for half their patience behind one that has stalled.
// Otherwise they would stall one after the other.
func (t *transport) failQueued(host string, err error) {
	for key := range t.watches.Range {
		w := key.(*watch)
		p, waited := w.state()
		isBehind := w.host == host && p == queued
		if isBehind && waited >= w.Patience/2 {
			w.cancel(err)
		}
	}
}

// explain replaces the error of a request that was ended by its reason.
func (w *watch) explain(err error) error { return cmp.Or(context.Cause(w.ctx), err) }

func (w *watch) stop() {
	w.cancel(nil)
	w.timer.Stop()
	w.transport.watches.Delete(w)
}

package stream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"sync"
	"time"
)

const (
	// maxRest bounds the pause after a turn, which a frozen process would otherwise make long.
	maxRest = 20 * time.Millisecond
	// noticeAfter is how long a guest waits for its turn before it is told that it waits.
	noticeAfter = 200 * time.Millisecond
)

var (
	errQueueFull = errors.New("too many workers are connecting at once; this one will try again")
	// errHungUp is an io.EOF, so it is not logged.
	errHungUp = fmt.Errorf("the other side has hung up before its turn: %w", io.EOF)
)

// A turnstile lets the handshakes of guests begin one at a time. Go's scheduler knows no priorities, so
// a thousand of them would otherwise all run before the next vote or lease.
//
// A turn covers only computing, and never a wait for the peer. A rest of the same length follows, in
// which the process does its other work. The lanes get turns in rotation, each in the order of arrival.
type turnstile struct {
	limit int // of the waiters

	mu       sync.Mutex
	busy     bool // with a turn or a rest
	waiters  int
	lanes    map[lane][]*waiter
	rotation []lane // the keys of lanes, the next first
}

// A lane is a queue at the turnstile. Any guest may claim to be urgent, but that gives its address
// only a second lane.
type lane struct {
	source netip.Addr
	urgent bool
}

// A waiter is a handshake that needs a turn.
type waiter struct {
	lane   lane
	hungUp func() bool // reports whether the peer has given up
	notify func()      // tells the peer that it waits

	verdict chan error // receives nil when it has the turn
}

func newTurnstile(limit int) *turnstile {
	return &turnstile{limit: limit, lanes: map[lane][]*waiter{}}
}

// enter waits for a turn. The function that it returns ends the turn, and may be called repeatedly.
// The context must be that of the listener, because the turnstile is of no use once it has ended.
func (t *turnstile) enter(ctx context.Context, w *waiter) (leave func(), err error) {
	w.verdict = make(chan error, 1)
	t.add(w)
	notice := time.NewTimer(noticeAfter)
	defer notice.Stop()
	for {
		select {
		case <-notice.C:
			w.notify()
		case <-ctx.Done():
			return nil, ctx.Err()
		case err := <-w.verdict:
			if err != nil {
				return nil, err
			}
			return t.beginTurn(w)
		}
	}
}

func (t *turnstile) beginTurn(w *waiter) (leave func(), err error) {
	if w.hungUp() {
		t.next()
		return nil, errHungUp
	}
	began := time.Now()
	return sync.OnceFunc(func() { time.AfterFunc(min(time.Since(began), maxRest), t.next) }), nil
}

// add gives a waiter the turn, or a place in its lane.
func (t *turnstile) add(w *waiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.busy {
		t.busy = true
		w.verdict <- nil
		return
	}
	if t.waiters >= t.limit && !t.displace(w.lane) {
		w.verdict <- errQueueFull
		return
	}
	if len(t.lanes[w.lane]) == 0 {
		t.rotation = append(t.rotation, w.lane)
	}
	t.lanes[w.lane] = append(t.lanes[w.lane], w)
	t.waiters++
}

// displace refuses the newest waiter of the longest lane in favour of a shorter lane, and reports whether
// there was one. The oldest would be the wrong choice, because it is about to be served.
func (t *turnstile) displace(shorter lane) bool {
	longest := shorter
	for _, l := range t.rotation {
		if len(t.lanes[l]) > len(t.lanes[longest]) {
			longest = l
		}
	}
	last := len(t.lanes[longest]) - 1
	if last <= len(t.lanes[shorter]) {
		return false
	}
	t.lanes[longest][last].verdict <- errQueueFull
	t.lanes[longest] = t.lanes[longest][:last]
	t.waiters--
	return true
}

// next passes the turn on.
func (t *turnstile) next() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.rotation) == 0 {
		t.busy = false
		return
	}
	l := t.rotation[0]
	t.rotation = t.rotation[1:]
	queue := t.lanes[l]
	queue[0].verdict <- nil
	t.waiters--
	if len(queue) == 1 {
		delete(t.lanes, l)
		return
	}
	t.lanes[l] = queue[1:]
	t.rotation = append(t.rotation, l)
}

package blobs

import (
	"context"
	"errors"
	"sync"
	"time"

	"hb/core/files/transfer"
)

const (
	// asideHeader marks the requests of a copy that is made aside.
	asideHeader = "Hb-Aside"
	// maxYield is how long a piece is held back at most, so that its receiver does not give up.
	maxYield = transfer.Patience / 3
	// yieldPoll is how often a piece that is held back checks whether it may go.
	yieldPoll = 10 * time.Millisecond
)

// errNeeded ends a transfer that runs aside when an attempt needs its blob. The attempt goes on with the
// pieces that have come.
var errNeeded = errors.New("an attempt needs the file")

type asideKey struct{}

// Aside returns a context with which Keep makes a copy aside from other transfers. The member fetches
// all pieces from this one, on connections of their own, and offers them to nobody before it has all.
// So this member can hold the pieces back without delaying anybody else; see Fetcher.Yield.
func Aside(ctx context.Context) context.Context { return context.WithValue(ctx, asideKey{}, true) }

func isAside(ctx context.Context) bool { return ctx.Value(asideKey{}) != nil }

func (a *arrival) isAside() bool { return a.interrupt != nil }

// join records that the caller of ctx waits for a blob that somebody else fetches.
func (a *arrival) join(ctx context.Context) {
	a.isAwaited.Store(true)
	if a.isAside() && !isAside(ctx) {
		a.interrupt(errNeeded)
	}
}

// traffic tracks the pieces that a member sends, except those of copies that are made aside.
// The zero value is ready for use.
type traffic struct {
	mu      sync.Mutex
	sending int
	ended   time.Time // when the last of them was written
	yielded time.Time // when a piece was last held back for them
}

// begin counts a piece until end is called.
func (t *traffic) begin() (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sending++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.sending--
		t.ended = time.Now()
	}
}

// holdBack reports whether a piece was being sent within the last d, and records that if so.
func (t *traffic) holdBack(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sending == 0 && time.Since(t.ended) >= d {
		return false
	}
	t.yielded = time.Now()
	return true
}

// hasHeldBack reports whether holdBack has reported true within the last d.
func (t *traffic) hasHeldBack(d time.Duration) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.yielded) < d
}

// yield returns when Fetcher.Yield lets a piece of a blob go, or when ctx ends.
func (f *Fetcher) yield(ctx context.Context, id ID) {
	for f.Yield != nil {
		pause := f.Yield(id)
		if pause == 0 || !f.traffic.holdBack(pause) {
			return
		}
		select {
		case <-time.After(yieldPoll):
		case <-ctx.Done():
			return
		}
	}
}

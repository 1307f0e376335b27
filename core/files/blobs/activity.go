package blobs

import (
	"net/netip"
	"sync"
)

// A tally has a value for each blob on which some goroutine works. The zero value is ready for use.
type tally[T any] struct {
	mu    sync.Mutex
	blobs map[ID]*tallied[T]
}

type tallied[T any] struct {
	users int
	value T
}

// begin keeps a value for a blob until end is called.
func (t *tally[T]) begin(id ID) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.blobs == nil {
		t.blobs = map[ID]*tallied[T]{}
	}
	if t.blobs[id] == nil {
		t.blobs[id] = new(tallied[T])
	}
	t.blobs[id].users++
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.blobs[id].users--
		if t.blobs[id].users == 0 {
			delete(t.blobs, id)
		}
	}
}

// with calls use with the value of a blob, and reports whether there is one.
func (t *tally[T]) with(id ID, use func(*T)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := t.blobs[id]
	if b != nil {
		use(&b.value)
	}
	return b != nil
}

// Arriving returns how many blobs are on their way here, whole or in parts.
func (f *Fetcher) Arriving() int {
	f.incoming.mu.Lock()
	defer f.incoming.mu.Unlock()
	return len(f.incoming.blobs)
}

// Source returns the member that was last asked for a blob that is on its way here.
func (f *Fetcher) Source(id ID) (source netip.AddrPort, ok bool) {
	f.incoming.with(id, func(last *netip.AddrPort) { source = *last })
	return source, source.IsValid()
}

// Meter counts the bytes of a blob that go to other members or come from them, until stop is called.
func (f *Fetcher) Meter(id ID) (stop func()) { return f.meters.begin(id) }

// Metered returns the count of one blob's Meter, and the total of all that there have been.
func (f *Fetcher) Metered(id ID) (own, all int64) {
	f.meters.with(id, func(count *int64) { own = *count })
	return own, f.metered.Load()
}

// count adds to the Meter of a blob, and reports whether it has one.
func (f *Fetcher) count(id ID, n int) bool {
	return f.meters.with(id, func(count *int64) {
		*count += int64(n)
		f.metered.Add(int64(n))
	})
}

package spool

import (
	"sync"
	"time"
)

// readerStays is how long a reader counts after its last read. A node that waits for a slow
// client repeats the client's place every two seconds.
const readerStays = 30 * time.Second

// An audience is the readers of a spool whose task waits for them: the pipes are not read
// while more output would displace what a reader still lacks. A nil audience has no readers.
// Its methods never wait for the disk.
type audience struct {
	mu      sync.Mutex
	readers map[uint64]listener
	arrived bool          // some reader has been heard
	over    bool          // the process has ended, so what is left in the pipes waits for nobody
	changed chan struct{} // closed at the next change
}

// listener is how far a reader has read, and when it was last heard.
type listener struct {
	at    int64
	heard time.Time
}

// newAudience returns an audience that expects its first reader within readerStays.
func newAudience() *audience {
	return &audience{readers: map[uint64]listener{0: {heard: time.Now()}}, changed: make(chan struct{})}
}

// update calls change under the lock, and wakes the writers.
func (a *audience) update(change func()) {
	if a == nil {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	close(a.changed)
	a.changed = make(chan struct{})
}

// heard notes that a reader is there, and has read up to a place.
func (a *audience) heard(reader uint64, at int64) {
	a.update(func() {
		a.arrived = true
		delete(a.readers, 0)
		a.readers[reader] = listener{at, time.Now()}
	})
}

// release lets the last of the output in, though nobody reads it yet.
func (a *audience) release() {
	a.update(func() { a.over = true })
}

// hasArrived reports whether any reader has been heard.
func (a *audience) hasArrived() bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.arrived
}

// lacks reports whether a reader is there who has not read all before a place.
func (a *audience) lacks(place int64) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, one := range a.readers { // any
		if one.at < place && time.Since(one.heard) < readerStays {
			return true
		}
	}
	return false
}

// await waits until no reader lacks output before a place. It returns false if the process ends first.
func (a *audience) await(place int64) bool {
	for a != nil {
		a.mu.Lock()
		changed := a.changed
		over := a.over
		a.mu.Unlock()
		switch {
		case !a.lacks(place):
			return true
		case over:
			return false
		}
		select {
		case <-changed:
		case <-time.After(time.Second): // a reader that has gone says nothing
		}
	}
	return true
}

// awaitReaders is audience.await for a caller that holds s.mu, which readers need meanwhile.
func (s *Spool) awaitReaders(place int64) bool {
	if !s.audience.lacks(place) {
		return true
	}
	s.mu.Unlock()
	defer s.mu.Lock()
	return s.audience.await(place)
}

// Heard notes that a reader is there, and has read up to a place.
func (s *Spool) Heard(reader uint64, at int64) { s.audience.heard(reader, at) }

// Release stops waiting for readers, so that the rest in the pipes of an ended process can be written.
func (s *Spool) Release() { s.audience.release() }

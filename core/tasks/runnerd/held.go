package runnerd

import (
	"errors"
	"syscall"
	"time"
)

// readerStays is how long somebody counts as a reader after he was heard of last. Who waits
// for a slow client says every two seconds that he is there.
const readerStays = 30 * time.Second

// audience are the readers of a spool for whom its task is held back: as long as one of them
// is there and has not read what would have to be dropped for more, the pipes are not read.
// The spool's lock is over it.
type audience struct {
	readers map[uint64]listener
	over    bool // the process has ended: what is left in the pipes is kept, at any rate
	stays   time.Duration
}

// listener is how far a reader is, and when he was heard.
type listener struct {
	at    int64
	heard time.Time
}

// hold has the task of a spool wait for its readers. The first of them may come a little later.
func (s *spool) hold() {
	s.audience = &audience{readers: map[uint64]listener{0: {heard: time.Now()}}, stays: readerStays}
}

// heard notes that a reader is there, and has read up to a place.
func (s *spool) heard(reader uint64, at int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.audience == nil {
		return
	}
	delete(s.audience.readers, 0)
	s.audience.readers[reader] = listener{at, time.Now()}
	s.wake()
}

// release lets the last of the output in, though nobody reads it yet.
func (s *spool) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.audience != nil {
		s.audience.over = true
		s.wake()
	}
}

// waits reports whether a reader is there who has not read all before a place.
func (a *audience) waits(place int64) bool {
	for _, one := range a.readers { // any
		if one.at < place && time.Since(one.heard) < a.stays {
			return true
		}
	}
	return false
}

// awaited reports whether the oldest segment, of several, must stay.
func (s *spool) awaited() bool {
	return s.audience != nil && (s.audience.over || s.audience.waits(s.segments[1].start))
}

// held reports whether so many more bytes have to wait for a reader.
func (s *spool) held(more int64) bool {
	return !s.fits(more) && s.tooMuch() && s.awaited() && !s.audience.over
}

// heldByDisk reports whether it is worth to wait after a write has failed.
func (s *spool) heldByDisk(err error) bool {
	return (errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)) && s.audience != nil && !s.audience.over && s.audience.waits(s.size+1)
}

// pause lets readers read on for a moment. The caller has the lock, and gets it back.
func (s *spool) pause() {
	changed := s.changed
	s.mu.Unlock()
	defer s.mu.Lock()
	again := time.NewTimer(time.Second)
	defer again.Stop()
	select {
	case <-changed:
	case <-again.C:
	}
}

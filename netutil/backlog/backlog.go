// Package backlog keeps track of the frames that wait in a sender's own queue.
//
// A protocol repeats a frame that gets no answer. On a thin link the first copy may not even have left, and
// further copies only lengthen the wait. A queue sends in order, so the number of bytes that still wait tells
// exactly which frames have left. A frame that is no longer wanted can be withdrawn while it waits.
//
// The package reads no clock and no socket, so that the simulator can use it, too.
package backlog

import "time"

// Overtaken is the backlog, in bytes, above which an urgent frame gets a way around it, and to which
// a frame that yields must not add. A link of 1 Mbit/s takes 65 ms for that much.
const Overtaken = 8 << 10

const (
	// ackDelay is how long Linux may delay an acknowledgement. A younger frame may have arrived unnoticed.
	ackDelay = 200 * time.Millisecond
	// sampleEvery is the least time between two samples of the queue, each of which costs system calls.
	sampleEvery = 500 * time.Millisecond
)

// A Sample is the state of a queue.
type Sample struct {
	// Waiting is how many bytes the peer has not acknowledged, sent or not. It may be a little too high.
	Waiting int
	// Acknowledged changes whenever the peer acknowledges bytes.
	Acknowledged uint64
}

// A Tracker follows one queue. The zero value is ready for use. It is not safe for concurrent use.
type Tracker struct {
	added  int64            // the size of all frames so far
	frames map[uint64]frame // those with an ID that may still wait

	sampled      time.Time
	acknowledged uint64
}

type frame struct {
	end       int64 // Tracker.added with this frame
	queued    time.Time
	withdrawn bool
}

// Add counts a frame that has been queued.
func (t *Tracker) Add(size int) { t.added += int64(size) }

// Offer decides on a frame whose copies all have this id. Unless a copy still waits, the caller must queue
// the frame and call Add. An id of 0 has no copies.
//
// Slow reports that a frame with an ID has waited since the last sample, although the queue advances.
// It is true twice a second at most.
func (t *Tracker) Offer(now time.Time, id uint64, size int, sample func() Sample) (waits, slow bool) {
	if len(t.frames) > 0 && now.Sub(t.sampled) >= sampleEvery {
		slow = t.update(now, sample())
	}
	if id == 0 {
		return false, slow
	}
	if first, known := t.frames[id]; known && !first.withdrawn && first.end > t.sent(sample()) {
		mayHaveArrived := now.Sub(first.queued) < ackDelay
		return !mayHaveArrived, slow
	}
	if t.frames == nil {
		t.frames = map[uint64]frame{}
	}
	t.frames[id] = frame{end: t.added + int64(size), queued: now}
	return false, slow
}

// Has reports whether a frame with this id may still wait.
func (t *Tracker) Has(id uint64) bool {
	_, known := t.frames[id]
	return known
}

// Withdraw marks the waiting frames with this id as unwanted, until another is offered. They keep their
// places, so that the sizes still add up. The caller skips each when its turn comes.
func (t *Tracker) Withdraw(id uint64) {
	if f, known := t.frames[id]; known {
		f.withdrawn = true
		t.frames[id] = f
	}
}

// IsWithdrawn reports whether the frames with this id are to be skipped.
func (t *Tracker) IsWithdrawn(id uint64) bool { return t.frames[id].withdrawn }

// Reset forgets all frames, because they may have been lost.
func (t *Tracker) Reset() { *t = Tracker{} }

// sent returns how many bytes have left the queue.
func (t *Tracker) sent(s Sample) int64 { return t.added - int64(s.Waiting) }

// update forgets the frames that have left, and reports whether the queue is slow.
func (t *Tracker) update(now time.Time, s Sample) (slow bool) {
	sent := t.sent(s)
	advanced := s.Acknowledged != t.acknowledged
	for id, f := range t.frames {
		if f.end <= sent {
			delete(t.frames, id)
		} else if advanced && !f.queued.After(t.sampled) {
			slow = true
		}
	}
	t.sampled = now
	t.acknowledged = s.Acknowledged
	return slow
}

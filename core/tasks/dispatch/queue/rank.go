package queue

import (
	"time"

	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// MaxLengthWorth bounds the head start that a task gets for its expected length.
	MaxLengthWorth = 10 * time.Minute
	// halfWorthLength is the length for which a task gets half of that.
	halfWorthLength = time.Minute
)

// rankOf returns a task's place in its lane, the lowest first. That is when it became ready, less what
// its priority and its --weight are worth.
func rankOf(t *wire.Task) int64 {
	since := task.ReadyAt(t)
	if t.Spec.Turns != nil {
		// The steps of a turn share a lane. A delay must not put one behind the step that waits for it.
		since = max(t.SubmittedNanos, t.ReleasedNanos)
	}
	return since - int64(task.HeadStart(t.Spec.Priority)) - int64(lengthWorth(t.Spec.GetWeight()))
}

// lengthWorth returns how far a task moves forward in the queue because of its expected length.
// Long tasks go first, since one that starts last delays the end of its job.
func lengthWorth(seconds float64) time.Duration {
	return time.Duration(float64(MaxLengthWorth) * seconds / (seconds + halfWorthLength.Seconds()))
}

// before orders the entries of a lane by rank.
func before(a, b *Entry) bool {
	if a.rank != b.rank {
		return a.rank < b.rank
	}
	return a.Order < b.Order || a.Order == b.Order && a.N < b.N
}

// larger orders the lines of a list by the sizes of their files, the largest first.
func larger(a, b *Entry) bool {
	if a.Key.Size() != b.Key.Size() {
		return a.Key.Size() > b.Key.Size()
	}
	return before(a, b)
}

// earlier orders the weighed lanes of one job.
func earlier(a, b *Lane) bool {
	if a.rank != b.rank {
		return a.rank < b.rank
	}
	return before(a.First(), b.First())
}

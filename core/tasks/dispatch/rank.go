package dispatch

import (
	"time"

	"hb/core/wire"
)

// This file orders the tasks within a lane.

func before(a, b *waiting) bool {
	if a.rank != b.rank {
		return a.rank < b.rank
	}
	return a.order < b.order || a.order == b.order && a.n < b.n
}

// rank is a task's place in its lane, the lowest first: when it was submitted, or let go
// if it had to wait for others, less what its priority and its --weight are worth.
func (m *Machine) rank(t *wire.Task) int64 {
	ahead := time.Duration(t.Spec.Priority) * PriorityWorth
	since := came(t)
	if t.Spec.Turns != nil {
		// The steps of a turn share a lane. A delay must not put one behind the step that waits for it.
		since = max(t.SubmittedNanos, t.ReleasedNanos)
	}
	return since - int64(ahead) - int64(lengthWorth(t.Spec.GetWeight()))
}

// came returns when a task became ready to run, in Unix nanoseconds. That is the latest of its
// submission, the end of the tasks that it waited for, and its earliest start time.
func came(t *wire.Task) int64 { return max(t.SubmittedNanos, t.ReleasedNanos, t.NotBeforeNanos) }

// lengthWorth returns how far a task moves forward in the queue because of its expected length.
// Long tasks go first, since one that starts last delays the end of its job. The result is at most
// LengthMost, so a task is overtaken only by those that arrive within that time, and none starves.
func lengthWorth(demand float64) time.Duration {
	return time.Duration(float64(LengthMost) * demand / (demand + LengthHalf.Seconds()))
}

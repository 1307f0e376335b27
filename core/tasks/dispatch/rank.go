package dispatch

import (
	"time"

	"hb/core/wire"
)

// This file orders the tasks within a lane.

func before(a, b waiting) bool {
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

// came is when a task was submitted, or let go if it had to wait for others: Unix time in
// nanoseconds.
func came(t *wire.Task) int64 { return max(t.SubmittedNanos, t.ReleasedNanos, t.NotBeforeNanos) }

// lengthWorth is how much earlier a task of this demand has its turn, for a long
// one that begins last ends last. It grows with the demand, and never beyond
// LengthMost: so everything that waits is overtaken only by what comes within a
// bounded time, and nothing starves.
func lengthWorth(demand float64) time.Duration {
	return time.Duration(float64(LengthMost) * demand / (demand + LengthHalf.Seconds()))
}

package health

import (
	"time"

	"hb/core"
)

// settleFor is how long a state must last before it is announced. An election,
// or a suspicion that is refuted, is over sooner.
const settleFor = 2 * time.Second

// Local is what a node knows of its own health. The zero value is ready for use.
type Local struct {
	// Obstacle is why the machine cannot start tasks, as its driver says, or "".
	Obstacle string

	state, announced string
	since            core.Instant // when state began
}

// SetState records the node's state: healthy, degraded, isolated or no-quorum.
// It reports whether that state is to be announced now.
func (l *Local) SetState(now core.Instant, state string) (announce bool) {
	if state != l.state {
		l.state, l.since = state, now
	}
	if now < l.Next() {
		return false
	}
	l.announced = state
	return true
}

// Next returns when SetState would announce the present state.
func (l *Local) Next() core.Instant {
	if l.state == l.announced {
		return core.Never
	}
	return l.since.Add(settleFor)
}

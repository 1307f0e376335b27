package window

import (
	"time"
)

const (
	// patience is for how long even small writes must take maxGoal before a sender competes.
	patience = 250 * time.Millisecond
	// longQueue is a round trip that is taken for another program's queue at once.
	longQueue = 2 * time.Second
	// period is the time between the moments at which all senders stop competing.
	period = 30 * time.Second
	// competingSize is the least window with which a sender begins to compete.
	competingSize = 128 << 10
)

// A rival is what a Window knows of another program that keeps a long queue on its link.
type rival struct {
	competing bool
	until     time.Duration // the Unix time at which that ends
	peak      time.Duration // the longest round trip while competing

	starving   bool          // even small writes are late
	since      time.Duration // when the first of them arrived
	formerSize int           // of the window when it last competed; 0 once the queue was short
}

// note records the round trip of a write, and reports whether it shows that the sender must compete.
func (r *rival) note(now time.Duration, wr write, trip time.Duration) bool {
	switch {
	case trip <= maxBase:
		r.starving = false
		r.formerSize = 0
		return false
	case wr.flight > firstSize:
		return false // the queue may be this sender's own
	case !r.starving:
		r.starving = true
		r.since = now
	}
	// Only a write that was sent after the first late one shows that yielding has not helped.
	if r.formerSize > 0 { // the first may have met the rest of another Window's queue
		return wr.at >= r.since
	}
	starved := trip > maxGoal && wr.at-r.since > patience
	return starved || trip > longQueue
}

// compete begins to compete, for at least a third of a period.
func (r *rival) compete(wall time.Duration) {
	r.competing = true
	r.until = (wall + period/3).Truncate(period) + period
}

// isOver reports whether competing must end: its time is up, the clock was set back, or the queue
// has shrunk so much that the other program has probably finished.
func (r *rival) isOver(o Observation, jitter time.Duration) bool {
	left := r.until - o.Wall
	return left <= 0 || left > 2*period || o.RTT+jitter < r.peak/2
}

package work

import (
	"time"

	"hb/core"
)

// Output and files stay on the node that ran a task, so a node that leaves takes them along.
// It therefore lingers for the clients that wait for its last tasks.
const (
	// lingerIdle is how long a leaving node stays after an attempt has ended, or after
	// results were last read.
	lingerIdle = 3 * time.Second
	// lingerLimit bounds that time, counted from the last attempt's end, so that no reader
	// can hold the node forever.
	lingerLimit = 10 * time.Minute
)

// linger records until when clients may still be reading the results of this node.
type linger struct{ until, limit core.Instant }

func (l *linger) attemptEnded(now core.Instant) {
	l.until, l.limit = now.Add(lingerIdle), now.Add(lingerLimit)
}

func (l *linger) read(now core.Instant) { l.until = min(now.Add(lingerIdle), l.limit) }

// ResultsRead records that a client is reading output or files of this node's attempts.
func (a *Agent) ResultsRead() { a.linger.read(a.host.Now()) }

// NeededUntil returns the earliest time at which the node may leave its cluster. That is
// core.Never while it has attempts.
func (a *Agent) NeededUntil() core.Instant {
	if a.HasAttempts() {
		return core.Never
	}
	return a.linger.until
}

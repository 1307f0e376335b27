package daemon

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/node"
)

// While a node stands still, requests wait in its socket and their clients time out. Carried out
// afterwards, and in any order, they could undo what the user has done since. So the loop drops them.
const (
	// minStall is how late the loop must be to have stood still.
	minStall = 250 * time.Millisecond
	// maxBacklogTime is how long the server may take after a stall to read the requests that have waited.
	maxBacklogTime = time.Second
)

// A stall is a time in which the loop stood still.
type stall struct {
	length     time.Duration
	backlogEnd core.Instant // a request that is read earlier may have waited through the stall
	logged     bool
}

// readClock advances the loop's time, which it expects to be no later than due. After a stall it first
// drops the abandoned changes, because the machine would repeat them as soon as it sees the new time.
func (l *loop) readClock(due core.Instant) {
	now := l.now()
	if late := now.Sub(due); late >= minStall {
		l.stall = stall{length: late, backlogEnd: now.Add(min(late, maxBacklogTime))}
		for id, c := range l.clients {
			unanswered := c.change != nil && c.box == nil
			if unanswered && !l.stopped && c.change.HungUp() {
				l.logDrop()
				l.clients.drop(id)
				l.step(node.Gone{ID: id})
			}
		}
	}
	l.at = now
}

// isAbandoned reports whether a new request is a change that has waited through a stall, and whose client has hung up.
func (l *loop) isAbandoned(c *client) bool {
	if c == nil || c.change == nil {
		return false
	}
	l.readClock(l.at)
	return l.at.Add(-c.change.Age()) < l.stall.backlogEnd && c.change.HungUp()
}

// logDrop says, once for each stall, that changes are dropped.
func (l *loop) logDrop() {
	if l.stall.logged {
		return
	}
	l.stall.logged = true
	text := fmt.Sprintf("this node has stood still for at least %v, and drops the changes whose clients have hung up meanwhile", l.stall.length.Truncate(10*time.Millisecond))
	l.carry(node.LogLine{Warn: true, Text: text})
}

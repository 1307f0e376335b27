// Package repair gives members the time to come back after an outage without a majority.
//
// When a switch reboots or the power returns, the machines reappear over a few seconds. The first
// majority elects a leader that has not heard the others for a long time, but only because it was
// cut off itself. That silence says nothing about them, so it must not put them down.
//
// Every node runs a [Tracker], because any voter may be elected. An ordinary election is no outage,
// so it neither delays the verdict on the former leader nor renews the allowance.
package repair

import (
	"time"

	"hb/core"
)

const (
	// allowance is how long silent members are spared after a repair. They may take three seconds
	// to return, and a little longer to be heard.
	allowance = 4500 * time.Millisecond
	// minOutage is the shortest time without a leader that is an outage. Voters give up a silent
	// leader only when they campaign, so an ordinary election is much shorter.
	minOutage = time.Second
	// An outage shorter than sureOutage may be a slow election. It starts no allowance within
	// renewPause of the last one, so that a series of elections cannot spare a dead member for ever.
	sureOutage = 3 * time.Second
	renewPause = 10 * time.Second
	// freshKill is how recently a member must have been heard for a refused connection to mean that
	// its node has just died, and not that it has yet to start.
	freshKill = 4 * time.Second
	// refuteTime is how long a member that is heard again may need to refute its death.
	refuteTime = 2 * time.Second
	// pingInterval is how often the leader pings the members that it spares, to hear of their return.
	pingInterval = 500 * time.Millisecond
)

// A Tracker notices when a node has a leader again. The zero value is ready for use.
type Tracker struct {
	led      core.Instant  // when the node last had a leader, or 0
	repaired core.Instant  // when the last outage ended, or 0
	outage   time.Duration // how long that had lasted; 0 if it began before the node's start
	pinged   core.Instant
}

// HasLeader must be called in each step in which the node knows a leader. So the time in which the
// node was frozen counts as an outage, and so does the time before its start.
func (t *Tracker) HasLeader(now core.Instant) {
	switch gap := now.Sub(t.led); {
	case t.led == 0:
		t.repaired = now
	case gap >= sureOutage, gap >= minOutage && (t.outage == 0 || now.Sub(t.repaired) >= renewPause):
		t.repaired = now
		t.outage = gap
	}
	t.led = now
}

// Repaired returns when the last outage ended.
func (t *Tracker) Repaired() core.Instant { return t.repaired }

// Outage returns how long the last outage lasted, or 0 if it began before the node's start.
func (t *Tracker) Outage() time.Duration { return t.outage }

// Spares reports whether a silent member must stay up for now. Heard is when the node last heard
// it, or 0. Refused means that the member's machine refuses connections. A member that has failed
// since the repair is not spared.
func (t *Tracker) Spares(now, heard core.Instant, refused bool) bool {
	switch {
	case now >= t.repaired.Add(allowance):
		return false
	case heard == 0:
		return true
	case refused:
		return now.Sub(heard) >= freshKill
	}
	away := heard < t.repaired.Add(-minOutage)
	return away || now.Sub(heard) < refuteTime
}

// StartPings reports whether the spared members are to be pinged now, and records that they are.
func (t *Tracker) StartPings(now core.Instant) bool {
	if now < t.pinged.Add(pingInterval) {
		return false
	}
	t.pinged = now
	return true
}

// Next returns when a leader that spares members must look at them again.
func (t *Tracker) Next() core.Instant {
	return min(t.pinged.Add(pingInterval), t.repaired.Add(allowance))
}

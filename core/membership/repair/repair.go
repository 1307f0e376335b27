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
	// Allowance is how long silent members are spared after a repair. They may take three seconds
	// to return, and a little longer to be heard.
	Allowance = 4400 * time.Millisecond
	// minOutage is the shortest time without a leader that is an outage. Voters give up a silent
	// leader only when they campaign, so an ordinary election is much shorter.
	minOutage = time.Second
	// An outage shorter than sureOutage may be a slow election. Such outages restart a wait only
	// once, so that a series of them cannot spare a dead member for ever.
	sureOutage = 2 * time.Second
	// Two short outages count as one if the time between them is below briefLeader, which is about an
	// election timeout.
	briefLeader = 850 * time.Millisecond
	// mergeInterval is the least time between two such merges, so that the allowance can run out.
	mergeInterval = 15 * time.Second
	// keepShort is how many short outages are remembered.
	keepShort = 16
	// refuteTime is how long a member that is heard again may need to refute its death.
	refuteTime = 2 * time.Second
	// pingInterval is how often the leader pings the members that it spares, to hear of their return.
	pingInterval = 500 * time.Millisecond
)

// A Tracker notices when a node has a leader again. The zero value is ready for use.
type Tracker struct {
	led        core.Instant   // when the node last had a leader, or 0
	repaired   core.Instant   // when the last sure outage ended, or 0
	outage     time.Duration  // how long that had lasted; 0 if it began before the node's start
	short      []core.Instant // when the later, short outages ended
	dropped    core.Instant   // the last of those that was forgotten
	mergeAfter core.Instant   // when two of them may next count as one
	pinged     core.Instant
}

// HasLeader must be called in each step in which the node knows a leader. So the time in which the
// node was frozen counts as an outage, and so does the time before its start.
func (t *Tracker) HasLeader(now core.Instant) {
	gap := now.Sub(t.led)
	// A node that thaws still trusts its old leader for a moment, although the outage goes on.
	continues := len(t.short) > 0 && t.led.Sub(t.short[len(t.short)-1]) < briefLeader
	if continues && gap >= minOutage && now >= t.mergeAfter {
		gap += minOutage
		t.mergeAfter = now.Add(mergeInterval)
	}
	switch {
	case t.led == 0:
		t.repaired = now
	case gap >= sureOutage:
		t.repaired = now
		t.outage = gap
		t.short = nil
	case gap >= minOutage:
		if len(t.short) == keepShort {
			t.dropped = t.short[0]
			t.short = t.short[1:]
		}
		t.short = append(t.short, now)
	}
	t.led = now
}

// Repaired returns when the last sure outage ended.
func (t *Tracker) Repaired() core.Instant { return t.repaired }

// Outage returns how long that outage lasted, or 0 if it began before the node's start.
func (t *Tracker) Outage() time.Duration { return t.outage }

// CountFrom returns from when a leader counts a wait for another machine that began at an instant.
// That is later if the leader has had an outage since.
func (t *Tracker) CountFrom(began core.Instant) core.Instant {
	if began < max(t.repaired, t.dropped) {
		return max(began, t.repaired)
	}
	for _, ended := range t.short {
		if ended > began {
			return ended
		}
	}
	return began
}

// Spares reports whether a silent member must stay up for now. Heard is when it last answered
// this node, or 0. Refused means that the member's machine refuses connections.
func (t *Tracker) Spares(now, heard core.Instant, refused bool) bool {
	// A member that was heard as an outage ended has failed since, and gets no allowance.
	silent := heard.Add(minOutage)
	if from := t.CountFrom(silent); from > silent {
		killed := refused && from != t.repaired // that may be what has caused a short outage
		return !killed && now < from.Add(Allowance)
	}
	recently := now.Add(-Allowance)
	return !refused && now.Sub(heard) < refuteTime && t.CountFrom(recently) > recently
}

// StartPings reports whether the spared members are to be pinged now, and records that they are.
func (t *Tracker) StartPings(now core.Instant) bool {
	if now < t.Next() {
		return false
	}
	t.pinged = now
	return true
}

// Next returns when a leader that spares members must look at them again.
func (t *Tracker) Next() core.Instant { return t.pinged.Add(pingInterval) }

// Package repair gives members the time to come back after an outage without a majority.
//
// When a switch reboots or the power returns, the machines reappear over a few seconds. The first
// majority elects a leader that has not heard the others for a long time, but only because it was
// cut off itself. That silence says nothing about them, so it must not put them down.
//
// Every node runs a [Tracker], because any voter may be elected. An ordinary election is no outage,
// so it neither delays the verdict on the former leader nor renews the allowance.
//
// One silence gets one allowance. Further outages only suspend it, and only for a bounded time.
package repair

import (
	"sort"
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
	// A short outage continues the one before it if the time between them is below briefLeader, which is
	// about an election timeout.
	briefLeader = 850 * time.Millisecond
	// mergeInterval is the least time between two such merges, so that the allowance can run out.
	mergeInterval = 15 * time.Second
	// minRemainder is the shortest time without a leader that continues a sure outage in the same way.
	// Allowance has room for a shorter one.
	minRemainder = 400 * time.Millisecond
	// MaxSuspension is for how long further outages suspend a wait in all, not counting the longest of them.
	MaxSuspension = 30 * time.Second
	// keepSure is how many sure outages are remembered. So many outlast every wait.
	keepSure = 96
	// keepShort is how many short outages are remembered.
	keepShort = 16
	// refuteTime is how long a member that is heard again may need to refute its death.
	refuteTime = 2 * time.Second
	// pingInterval is how often the leader pings the members that it spares, to hear of their return.
	pingInterval = 500 * time.Millisecond
)

// An outage is a time without a leader.
type outage struct {
	end    core.Instant
	length time.Duration // 0 if it began before the node's start
}

// A Tracker notices when a node has a leader again. The zero value is ready for use.
type Tracker struct {
	led         core.Instant   // when the node last had a leader, or 0
	sure        []outage       // the latest sure outages, oldest first
	extendUntil core.Instant   // how far the last of those may turn out to have lasted
	short       []core.Instant // when the later, short outages ended
	dropped     core.Instant   // the last of those that was forgotten
	mergeAfter  core.Instant   // when two of them may next count as one
	pinged      core.Instant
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
	justThawed := t.led.Sub(t.Repaired()) < briefLeader
	switch {
	case t.led == 0:
		t.sure = []outage{{end: now}}
	case gap >= sureOutage:
		if len(t.sure) == keepSure {
			t.sure = t.sure[1:]
		}
		t.sure = append(t.sure, outage{end: now, length: gap})
		t.short = nil
		t.extendUntil = now.Add(briefLeader + sureOutage)
	case gap >= minRemainder && justThawed && now < t.extendUntil:
		// The last sure outage only seemed to end when this node thawed.
		last := &t.sure[len(t.sure)-1]
		last.length += now.Sub(last.end)
		last.end = now
	case gap >= minOutage:
		if len(t.short) == keepShort {
			t.dropped = t.short[0]
			t.short = t.short[1:]
		}
		t.short = append(t.short, now)
	}
	t.led = now
}

// last returns the last sure outage, or the zero value.
func (t *Tracker) last() outage {
	if len(t.sure) == 0 {
		return outage{}
	}
	return t.sure[len(t.sure)-1]
}

// Repaired returns when the last sure outage ended.
func (t *Tracker) Repaired() core.Instant { return t.last().end }

// Outage returns how long that outage lasted, or 0 if it began before the node's start.
func (t *Tracker) Outage() time.Duration { return t.last().length }

// CountFrom returns from when a leader counts a wait for another machine that began at an instant.
// The leader's first outage since then restarts the wait, and further ones suspend it.
func (t *Tracker) CountFrom(began core.Instant) core.Instant {
	if began < t.Repaired() {
		first := sort.Search(len(t.sure), func(i int) bool { return t.sure[i].end > began })
		return t.sure[first].end.Add(suspension(t.sure[first:]))
	}
	if began < t.dropped {
		return began
	}
	for _, ended := range t.short {
		if ended > began {
			return ended
		}
	}
	return began
}

// suspension returns for how long the outages after the first suspend a wait.
func suspension(outages []outage) time.Duration {
	var sum, longest time.Duration
	for i := 1; i < len(outages); i++ {
		// A node still trusts its leader for a moment after the majority has gone.
		length := min(outages[i].length+briefLeader, outages[i].end.Sub(outages[i-1].end))
		sum += length
		longest = max(longest, length)
	}
	return min(sum, longest+MaxSuspension)
}

// Spares reports whether a silent member must stay up for now. Heard is when it last answered
// this node, or 0, and accused is when the detector last changed its status. Refused means that the
// member's machine refuses connections.
func (t *Tracker) Spares(now, heard, accused core.Instant, refused bool) bool {
	// A member that was heard as an outage ended has failed since, and gets no allowance.
	silent := heard.Add(minOutage)
	if silent < t.Repaired() {
		// A healthy member may not have been pinged for long, and older outages were no part of its silence.
		silent = max(silent, min(accused.Add(-Allowance), t.Repaired()-1))
	}
	if from := t.CountFrom(silent); from > silent {
		killed := refused && from > t.Repaired() // that may be what has caused a short outage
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

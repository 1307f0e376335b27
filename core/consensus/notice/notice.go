// Package notice tells the members that do not vote when to pull the log.
//
// Heartbeats carry the commit index, but take four seconds to reach the last of sixty members,
// and make each of them pull a small page about once a second. A notice is a datagram with the
// commit index that travels down a tree: a member pulls, usually from its parent, and then tells
// its children. Changes to the cluster, such as a drain, are announced at once. A large cluster also
// announces all other entries in rounds, and its members do not act on heartbeats in between.
// They do so again half a second after a notice was due: if it is lost, a parent is down, or the
// leader skips the round because the log is busy.
package notice

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// MinMembers is the size from which a cluster sends rounds. Below it, heartbeats are faster.
	MinMembers = 64

	fanout = 8

	roundInterval = 3 * time.Second
	// roundDelay lets the start and the end of a short task share a round.
	roundDelay = 250 * time.Millisecond
	// roundGrace is how late a round may be before its receivers stop waiting for it.
	roundGrace = 500 * time.Millisecond
	// maxChanges is the most changed records that a round announces. With more, pages are large
	// anyway, and members that share a host would starve the leader if they all applied one at once.
	maxChanges = 200

	// A member sends one notice in minInterval on average. It may save up burst, because the
	// death of a leader is several events.
	minInterval = time.Second
	burst       = 4 * minInterval
)

// A Schedule decides when one member sends notices. The zero value is ready to use.
type Schedule struct {
	pending bool         // a notice waits for allowed
	allowed core.Instant // by the rate limit
	round   core.Instant // when the leader's next round is due, or 0
	changes int          // records changed since the last round
	forward uint64       // the commit index of a notice that is not passed on yet, or 0

	sent   uint64 // the commit index of the last notice
	sentAt core.Instant
}

// Event records that the log has produced an event of the given kind.
func (s *Schedule) Event(kind string) { s.pending = s.pending || !core.IsFrequentEvent(kind) }

// Committed schedules a round for a command that this member has committed as the leader, and that
// has changed the given number of records.
func (s *Schedule) Committed(now core.Instant, changes int) {
	s.changes += changes
	if s.round == 0 {
		s.round = max(now.Add(roundDelay), s.sentAt.Add(roundInterval))
	}
}

// Received records a notice, to be passed on once this member has the log up to commit. It returns
// how long the member may wait for the next one.
func (s *Schedule) Received(commit uint64) time.Duration {
	if commit > s.sent { // members that disagree about the tree must not pass a notice in a circle
		s.forward = commit
	}
	return roundInterval + roundGrace
}

// Step reports whether a member that has the log up to commit sends a notice now.
func (s *Schedule) Step(now core.Instant, commit uint64) bool {
	if s.forward != 0 && commit >= s.forward {
		s.pending, s.forward = true, 0
	}
	if now < s.Next() {
		return false
	}
	skip := !s.pending && s.changes > maxChanges
	s.pending, s.round, s.changes, s.sent, s.sentAt = false, 0, 0, commit, now
	if skip {
		return false
	}
	s.allowed = max(s.allowed, now.Add(-burst)).Add(minInterval)
	return true
}

// Next returns when Step must be called.
func (s *Schedule) Next() core.Instant {
	switch {
	case s.pending:
		return s.allowed
	case s.round != 0:
		return s.round
	}
	return core.Never
}

// Children returns the members to which self sends notices. The leader is the root of the tree.
// Members that have been up longest are nearest to it, since a newcomer has much to read itself.
// Children modifies the members slice.
func Children(members []*wire.Agreed, voters []core.RaftID, self core.NodeID, leading bool) []*wire.Agreed {
	all := slices.DeleteFunc(members, func(m *wire.Agreed) bool {
		return m.State != "up" || slices.Contains(voters, core.RaftID(m.Row.Raft))
	})
	slices.SortStableFunc(all, func(a, b *wire.Agreed) int { return cmp.Compare(a.SinceNanos, b.SinceNanos) })
	first := 0
	if !leading {
		at := slices.IndexFunc(all, func(m *wire.Agreed) bool { return core.NodeID(m.Row.Id) == self })
		if at < 0 {
			return nil
		}
		first = fanout * (at + 1)
	}
	return all[min(first, len(all)):min(first+fanout, len(all))]
}

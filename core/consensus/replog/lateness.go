package replog

import (
	"slices"
	"time"

	"hb/core"
)

// lateness is how late this process comes to its ticks. One that gets too little of a
// processor has no time to hear its leader, and would take it for dead, or its followers for
// gone: it would elect a new leader every few seconds. So its ticks grow by what the recent
// ones were late on average, and with them the time until it campaigns or steps down. A leader
// whose host is slow is heard as seldom, and followers on better hosts, whose ticks are as
// short as ever, elect another.
type lateness struct {
	recent  [8]time.Duration
	count   int
	mean    time.Duration // of all of them but the greatest
	queued  time.Duration // how long a busy process waits for a processor here (core/overload)
	stretch time.Duration // what long links add to each tick (distance.go)
	owed    time.Duration // time that has passed and was not given to the engine yet

	firstTerm uint64 // the term in which this process began
}

const (
	// mostLate bounds what one tick may count for, in ticks.
	mostLate = 8
	// onTime is the part of a tick that any may be late.
	onTime = 8
)

// note takes in how late a tick is that was due. One that is very late says nothing: the
// machine was asleep, or the process frozen.
func (s *lateness) note(now, due core.Instant, tick time.Duration) {
	s.recent[s.count%len(s.recent)] = min(max(0, now.Sub(due)-tick/onTime), mostLate*tick)
	s.count++
	sum := -slices.Max(s.recent[:])
	for _, late := range s.recent {
		sum += late
	}
	s.mean = sum / time.Duration(len(s.recent)-1)
}

// overloaded records the slack for overload. A slow leader gets all of it, and an election in
// progress some. Until either is known, a voter that has just started asks as soon as ever,
// because pre-votes disturb nobody.
func (s *lateness) overloaded(slack, tick time.Duration, term uint64, hasLeader bool) {
	switch {
	case hasLeader:
		s.queued = slack / electionTicks
	case term > s.firstTerm:
		s.queued = min(slack/electionTicks, mostLate*tick)
	default:
		s.queued = 0
	}
}

// extra returns how much longer than a tick the engine's clock takes to move.
func (s *lateness) extra() time.Duration {
	return max(s.mean, s.queued) + s.stretch
}

// ticks says whether the engine's clock moves with this tick.
func (s *lateness) ticks(tick time.Duration) bool {
	slow := s.extra()
	if s.owed += tick; s.owed < tick+slow {
		return false
	}
	s.owed = max(0, min(s.owed-tick-slow, tick))
	return true
}

package replog

import (
	"time"

	"hb/core/machinekit/mark"
)

// electionTrips is how many round trips to a quorum the shortest election timeout lasts at
// least. A vote takes one, or up to three if a stream must be opened first.
const electionTrips = 3

// maxElectionSlack bounds, in ticks, what overload adds to each tick of an election.
const maxElectionSlack = 8

// A clock slows the engine's ticks down on long links and under overload.
type clock struct {
	stretch   time.Duration // what long links add to each tick
	owed      time.Duration // elapsed time that the engine has not been given yet
	firstTerm uint64        // the term in which this process began
}

// RoundTrip reports the round trip within which this voter reaches a majority.
type RoundTrip struct{ Quorum time.Duration }

func (RoundTrip) event() {}

// stretchFor returns the time to add to each tick so that an election timeout spans
// electionTrips round trips of length rtt.
func (l *Log) stretchFor(rtt time.Duration) time.Duration {
	return max(0, electionTrips*rtt/electionTicks-l.opt.Tick)
}

// WantsRoundTrip reports whether a RoundTrip event would change anything.
func (l *Log) WantsRoundTrip(rtt time.Duration) bool { return l.stretchFor(rtt) != l.clock.stretch }

// engineTick returns the length of the engine's tick. A known leader may be silent for as long
// as the slack for overload, so a slack below the usual timeout changes nothing. An election gets
// a part of that. A voter that has just started uses none, because its pre-votes disturb nobody.
func (l *Log) engineTick() time.Duration {
	tick := l.opt.Tick + l.clock.stretch
	slack := max(0, l.opt.Overload.Slack()/electionTicks-l.opt.Tick)
	switch {
	case l.lead.told.Raft != 0:
		return tick + slack
	case l.Term() > l.clock.firstTerm:
		return tick + min(slack, maxElectionSlack*l.opt.Tick)
	}
	return tick
}

// electionTimeout returns the shortest silence of a leader after which this voter campaigns.
func (l *Log) electionTimeout() time.Duration { return electionTicks * l.engineTick() }

// tickEngine counts one Options.Tick, and ticks the engine if that completes its tick.
func (l *Log) tickEngine() {
	c := &l.clock
	if c.owed += l.opt.Tick; c.owed < l.engineTick() {
		l.opt.Marks.Hit(mark.LongTicks)
		return
	}
	c.owed = min(c.owed-l.engineTick(), l.opt.Tick)
	led := l.Leading()
	switch {
	case l.doubts():
		l.tickDoubt()
	case l.AwaitsVotes():
		if l.election.voteTime > l.electionTimeout() {
			l.opt.Marks.Hit(mark.SlowVote)
		}
		return
	default:
		l.engine.Tick()
	}
	l.drain()
	if l.Leading() {
		l.heardLeader()
		l.tickSnapshots()
		l.tickTransfer()
		l.checkDisk()
		l.reportSilentVoters()
		return
	}
	if led && !l.doubts() { // no quorum has answered; see noteResignation
		_ = l.engine.Campaign()
	}
	l.tickElection()
	if l.lead.silent++; l.lead.silent >= 2*electionTicks {
		_ = l.engine.ForgetLeader() // a learner's engine never would
	}
	l.reportSilentLeader()
	l.campaignIfOverdue()
}

package replog

import (
	"time"

	"hb/core"
)

// electionTrips is how many round trips to a quorum the shortest election
// timeout lasts at least. A vote takes one, or up to three if a stream must be
// opened first.
const electionTrips = 3

// RoundTrip tells the round trip within which this voter reaches a majority. On
// long links the engine's ticks grow with it.
type RoundTrip struct{ Quorum time.Duration }

func (RoundTrip) event() {}

// stretchFor returns how much longer than usual a tick is at a round trip.
func (l *Log) stretchFor(rtt time.Duration) time.Duration {
	return max(0, electionTrips*rtt/electionTicks-l.opt.Tick)
}

// WantsRoundTrip reports whether a RoundTrip event would change anything.
func (l *Log) WantsRoundTrip(rtt time.Duration) bool { return l.stretchFor(rtt) != l.late.stretch }

// Matches returns how far each voter is known to have this leader's log, or nil
// if this node does not lead.
func (l *Log) Matches() map[core.RaftID]uint64 {
	if !l.Leading() {
		return nil
	}
	progress, matches := l.progress(), map[core.RaftID]uint64{}
	for _, id := range votersOf(l.state.conf) {
		matches[id] = progress[id].Match
	}
	return matches
}

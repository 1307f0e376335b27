package window

import "time"

// A baseline estimates the round trip that a link has while all Windows on it hold back.
type baseline struct {
	// trip is the shortest round trip since the last complete cycle began, or 0 if there was none.
	trip time.Duration
	// lowest is the shortest of all.
	lowest time.Duration
	// confirmed says that trip is of a complete cycle, and so of a dip.
	confirmed bool

	cycle    time.Duration // the Unix time at which the current cycle began
	complete bool          // there were round trips before it
	shortest time.Duration // of that cycle
}

// add records the round trip of a write that was sent in a cycle.
func (b *baseline) add(cycle, trip time.Duration) {
	if b.trip == 0 {
		*b = baseline{trip: trip, lowest: trip, cycle: cycle, shortest: trip}
	}
	if cycle != b.cycle {
		b.trip = b.shortest
		b.confirmed = b.complete
		b.cycle = cycle
		b.complete = true
		b.shortest = trip
	}
	b.trip = min(b.trip, trip)
	b.lowest = min(b.lowest, trip)
	b.shortest = min(b.shortest, trip)
}

package window

import "time"

const (
	// jitterMemory is the least time for which a measured jitter counts.
	jitterMemory = 3 * cycle
	// smoothing is the time constant of the mean round trip.
	smoothing = time.Second
)

// A jitter estimates how much the round trip varies for other reasons than the queue of Windows. That
// queue shrinks only as fast as their bytes in flight. If the round trip falls further, the rest is jitter.
type jitter struct {
	// The round trip of the slowest write so far, and the bytes that were in flight with it.
	trip   time.Duration
	flight int

	fall recentMax[time.Duration]

	mean    time.Duration // of the recent round trips
	updated time.Duration
}

// spread returns how far the recent round trips of the path itself are apart.
func (j *jitter) spread() time.Duration { return j.fall.value() }

// discount moves a round trip towards the mean, as far as jitter explains why it was shorter.
func (j *jitter) discount(trip time.Duration) time.Duration {
	return max(trip, min(j.mean, trip+j.spread()))
}

// add records the round trip of a write, which was sent with so many bytes in flight.
func (j *jitter) add(now, trip time.Duration, flight int, nearDip bool) {
	weight := min(float64(now-j.updated)/float64(smoothing), 1)
	j.mean += time.Duration(weight * float64(trip-j.mean))
	j.updated = now
	if nearDip { // other Windows may shorten the queue
		j.trip = 0
		return
	}
	expected := time.Duration(float64(j.trip) * min(float64(flight)/float64(max(j.flight, 1)), 1))
	isStale := j.fall.add(now, jitterMemory, max(expected-trip, 0))
	if trip >= expected || isStale {
		j.trip = trip
		j.flight = flight
	}
}

// A recentMax is the maximum of the values in the current period and the one before.
type recentMax[T int | time.Duration] struct {
	began             time.Duration
	current, previous T
}

// add records a value, and reports whether that has ended a period.
func (m *recentMax[T]) add(now, period time.Duration, value T) bool {
	m.current = max(m.current, value)
	if (now - m.began).Abs() < period {
		return false
	}
	*m = recentMax[T]{began: now, previous: m.current}
	return true
}

func (m *recentMax[T]) value() T { return max(m.current, m.previous) }

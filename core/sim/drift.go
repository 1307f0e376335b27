package sim

import "time"

// A clockDrift says how fast a host's monotonic clock runs: it gains one part in so many, or loses one if
// the number is negative. With 0 it is exact. The wall clock stays right, as under NTP.
type clockDrift int64

// local returns what the clock measures while d passes in the world.
func (r clockDrift) local(d time.Duration) time.Duration {
	if r == 0 {
		return d
	}
	return d + d/time.Duration(r)
}

// world returns the least time in which the clock measures d.
func (r clockDrift) world(d time.Duration) time.Duration {
	if r == 0 {
		return d
	}
	const rounding = 2
	least := d - d/time.Duration(r+1) - rounding
	for r.local(least) < d {
		least++
	}
	return least
}

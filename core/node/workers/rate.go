package workers

import (
	"time"

	"hb/core"
)

// A rate allows a burst of events, and after that one in each interval.
type rate int

const (
	entryRate  rate = iota // changes of a worker's row, offer and drain
	reportRate             // heartbeats and lists of attempts
	leaseRate              // renewals of leases, one of which precedes each exclusive attempt
	valueRate              // reads of values
	returnRate             // attempts that are given back or cut short, and so granted again
)

func (r rate) limits() (burst int, interval time.Duration) {
	switch r {
	case entryRate:
		return 20, 3 * time.Second
	case returnRate:
		return 2048, 100 * time.Millisecond
	case leaseRate:
		return 1000, 2 * time.Millisecond
	}
	return 100, 50 * time.Millisecond
}

// A bucket is a token bucket, stored as the time at which it is full. The zero value is full.
type bucket struct{ full core.Instant }

// take reports whether r allows another event, and counts it if so.
func (b *bucket) take(now core.Instant, r rate) bool {
	burst, interval := r.limits()
	full := max(b.full, now).Add(interval)
	if full.Sub(now) > time.Duration(burst)*interval {
		return false
	}
	b.full = full
	return true
}

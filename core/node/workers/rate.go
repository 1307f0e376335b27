package workers

import (
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
)

// A rate names one of the limits on a worker or a pool.
type rate int

const (
	entryRate  rate = iota // changes of a worker's row, offer and drain
	reportRate             // heartbeats and lists of attempts
	leaseRate              // renewals of leases, one of which precedes each exclusive attempt
	valueRate              // reads of values, weighed by readCost
	returnRate             // attempts that are given back or cut short, and so granted again
	frameRate              // frames that no member has asked for, weighed by frameUnit
	lineRate               // complaints about the workers of a pool
)

// The figures of the rates that hb-limits(7) states.
const (
	readsPerSecond  = 1000
	frameBurst      = 10_000
	framesPerSecond = 2000
	lineBurst       = 20
)

func (r rate) limits() overload.Rate {
	switch r {
	case entryRate:
		return overload.Rate{Burst: 20, Interval: 3 * time.Second}
	case returnRate:
		return overload.Rate{Burst: 2048, Interval: 100 * time.Millisecond}
	case leaseRate:
		return overload.Rate{Burst: 1000, Interval: 2 * time.Millisecond}
	case valueRate:
		return overload.Rate{Burst: 100 * maxReadCost, Interval: time.Second / readsPerSecond}
	case frameRate:
		return overload.Rate{Burst: frameBurst, Interval: time.Second / framesPerSecond}
	case lineRate:
		return overload.Rate{Burst: lineBurst, Interval: time.Minute}
	}
	return overload.Rate{Burst: 100, Interval: 50 * time.Millisecond}
}

// A bucket counts the events of one rate.
type bucket struct{ overload.Bucket }

// take reports whether r allows another event, and counts it if so.
func (b *bucket) take(now core.Instant, r rate) bool { return b.Take(now, r.limits()) }

package overload

import (
	"time"

	"hb/core"
)

// A Rate allows Burst events at once, and after that one in each Interval.
type Rate struct {
	Burst    int
	Interval time.Duration
}

// A Bucket is a token bucket, stored as the time at which it is full. The zero value is full.
type Bucket struct{ full core.Instant }

// Delay returns how long it takes until r allows another event.
func (b *Bucket) Delay(now core.Instant, r Rate) time.Duration {
	return max(0, max(b.full, now).Sub(now)-time.Duration(r.Burst-1)*r.Interval)
}

// Charge counts n events, whether or not r allows them.
func (b *Bucket) Charge(now core.Instant, r Rate, n int) {
	b.full = max(b.full, now).Add(time.Duration(n) * r.Interval)
}

// Take reports whether r allows another event, and counts it if so.
func (b *Bucket) Take(now core.Instant, r Rate) bool {
	if b.Delay(now, r) > 0 {
		return false
	}
	b.Charge(now, r, 1)
	return true
}

// Full reports whether the bucket is as good as a new one.
func (b *Bucket) Full(now core.Instant) bool { return b.full <= now }

package queue

import (
	"math"
	"slices"

	"hb/core"
)

// A Contest yields lanes in the order in which their first tasks get a slot, during one pass. The zero
// value has no lanes. A queue can have only one contest at a time.
type Contest struct{ jobs []*jobShare }

// Enter adds a weighed lane.
func (c *Contest) Enter(l *Lane) {
	if l.job.open.len() == 0 {
		c.jobs = append(c.jobs, l.job)
	}
	l.job.open.push(l)
}

// NumJobs returns how many jobs had lanes in the contest at the last call of Next.
func (c *Contest) NumJobs() int { return len(c.jobs) }

// Next returns the lane that has the next turn, or nil. The caller must pass it to Keep or Drop before the next call.
func (c *Contest) Next(now core.Instant) *Lane {
	c.jobs = slices.DeleteFunc(c.jobs, func(j *jobShare) bool { return j.open.len() == 0 })
	best := bestRanks{math.MaxInt64, math.MaxInt64, math.MaxInt64}
	for _, j := range c.jobs {
		l := j.open.first()
		i := l.First().Spec.Priority - lowestPriority
		best[i] = min(best[i], l.rank)
	}
	var next *Lane
	for _, j := range c.jobs {
		l := j.open.first()
		if best.outranks(now, l) {
			continue
		}
		if next == nil {
			next = l
		} else if order := j.compare(next.job); order < 0 || order == 0 && earlier(l, next) {
			next = l
		}
	}
	return next
}

// Keep leaves the lane that Next has returned in the contest, after it was weighed anew.
func (c *Contest) Keep(l *Lane) { l.job.open.sink() }

// Drop removes the lane that Next has returned.
func (c *Contest) Drop(l *Lane) { l.job.open.pop() }

// End removes all lanes.
func (c *Contest) End() {
	for _, j := range c.jobs {
		j.open.items = nil
	}
	c.jobs = nil
}

const lowestPriority = -1

// bestRanks has the lowest rank of a contest for each priority, from low to high.
type bestRanks [3]int64

// outranks reports whether a task of a higher priority goes before the first of a lane whatever their shares are.
func (b *bestRanks) outranks(now core.Instant, l *Lane) bool {
	for i, rank := range b {
		if rank < l.rank && l.First().YieldsTo(now, int32(i)+lowestPriority) {
			return true
		}
	}
	return false
}

package fleet

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// This file estimates when runs end, and when a host has room again. All times are in seconds.

const (
	// AheadTime is how much work may wait on a host for each of its slots. That covers a few turns of the log.
	AheadTime = 100 * time.Millisecond
	// MaxAhead is how many tasks may wait on a host.
	MaxAhead = 128
)

// A cache holds what has been computed about a host since the last ForgetEstimates.
type cache struct {
	isListed     bool // in Fleet.cached
	hasSpare     bool
	spare        spare
	slotTimes    []float64 // nil if not computed
	hasAheadRoom bool
	aheadRoom    float64
}

// addPlan updates the cache for a new plan.
func (c *cache) addPlan(p *Plan) {
	c.hasSpare = false
	c.aheadRoom -= p.Expected
	if c.slotTimes != nil {
		c.slotTimes = append(c.slotTimes, slices.Repeat([]float64{p.Expected}, p.Width)...)
		slices.Sort(c.slotTimes)
	}
}

func (h *Host) markCached() {
	if !h.cache.isListed {
		h.cache.isListed = true
		h.fleet.cached = append(h.fleet.cached, h)
	}
}

// ForgetEstimates empties the caches. The caller must call it after each series of questions about room
// and time, because only AddPlan keeps the caches up to date.
func (f *Fleet) ForgetEstimates() {
	for _, h := range f.cached {
		h.cache = cache{spare: h.cache.spare} // keeps the array
	}
	f.cached = f.cached[:0]
}

// Length estimates the length of a task. If no such task has ended yet, it goes by one that still runs.
func (f *Fleet) Length(now core.Instant, key estimate.Key) estimate.Length {
	length := f.Model.Length(key)
	if r := f.firstRuns[key]; r != nil && length.Seconds == 0 {
		return estimate.Unfinished(now.Sub(r.Since), r.Host.Speed)
	}
	return length
}

// InSeconds reports whether a length is an estimate in seconds, rather than unknown or relative.
func InSeconds(l estimate.Length) bool { return l.Seconds > 0 && !l.Relative }

// Duration converts an estimate. It returns 0 for one that is too long to mean anything.
func Duration(seconds float64) time.Duration {
	const longest = 100 * 24 * time.Hour
	if seconds > longest.Seconds() || math.IsNaN(seconds) {
		return 0
	}
	return time.Duration(seconds * float64(time.Second))
}

// Factor returns how many times its length a task should take if it starts on the host now.
func (h *Host) Factor(l estimate.Length) float64 {
	return l.Factor(h.Speed, min(1, float64(h.Slots())*h.Speed.Share()/float64(min(h.Slots(), h.busy+1))))
}

// Seconds returns how long a task should take on the host when all slots are in use, or 0 if that is unknown.
func (h *Host) Seconds(l estimate.Length) float64 {
	return l.Seconds * l.Factor(h.Speed, h.Speed.Share())
}

// Cost returns a figure that is proportional to the time that a further task needs on the host.
func (h *Host) Cost() float64 {
	return h.Speed.Slowness() * float64(h.busy+1) / (float64(h.Slots()) * h.Speed.Share())
}

func (r *Run) length() estimate.Length { return r.Host.fleet.Model.Length(r.Key) }

// Left returns how long a run should still take. One that is overdue, or of unknown length, should go on
// for as long again.
func (r *Run) Left(now core.Instant) float64 {
	left, _ := r.KnownLeft(now)
	return math.Abs(left)
}

// KnownLeft returns how long a run should still take. It reports false if its length is unknown, or exceeded.
func (r *Run) KnownLeft(now core.Instant) (float64, bool) {
	length := r.length()
	left := r.Host.Seconds(length)
	if r.Begun {
		left -= now.Sub(r.Since).Seconds()
	}
	return left, InSeconds(length) && left >= 0
}

// SlotTimes returns, sorted, how long each of the host's taken slots should stay so.
func (h *Host) SlotTimes(now core.Instant) []float64 {
	c := &h.cache
	if c.slotTimes != nil {
		return c.slotTimes
	}
	add := func(left float64, slots int) {
		for range slots {
			c.slotTimes = append(c.slotTimes, left)
		}
	}
	for _, r := range h.Runs {
		if r.Begun {
			add(r.Left(now), r.Width)
		}
	}
	for _, p := range h.Plans {
		add(p.Expected, p.Width)
	}
	slices.Sort(c.slotTimes)
	h.markCached()
	return c.slotTimes
}

// Expect counts a task as the next to start on the host, so that its slots come free later for
// other tasks. That lasts until ForgetEstimates.
func (h *Host) Expect(need []*wire.Amount, length estimate.Length) {
	times := h.cache.slotTimes
	for i := range min(h.Width(need), len(times)) {
		times[i] += h.Seconds(length)
	}
	slices.Sort(times)
}

// RoomIn returns how long it should take until the host has slots and room for a task.
func (h *Host) RoomIn(now core.Instant, need []*wire.Amount) float64 {
	slotsIn := 0.0
	times := h.SlotTimes(now)
	if lacking := h.busy + h.Width(need) - h.Slots(); lacking > 0 && len(times) > 0 {
		slotsIn = times[min(lacking, len(times))-1]
	}
	if h.HasRoom(need) {
		return slotsIn
	}
	type holder struct {
		left float64
		need []*wire.Amount
	}
	var holders []holder
	for _, r := range h.Runs {
		if len(r.Need) > 0 {
			holders = append(holders, holder{r.Left(now), r.Need})
		}
	}
	for _, p := range h.Plans {
		if len(p.Need) > 0 {
			holders = append(holders, holder{p.Expected, p.Need})
		}
	}
	slices.SortFunc(holders, func(a, b holder) int { return cmp.Compare(a.left, b.left) })
	var ended [][]*wire.Amount
	for _, next := range holders {
		ended = append(ended, next.need)
		if h.HasRoomWithout(need, ended) {
			return max(slotsIn, next.left)
		}
	}
	return math.Inf(1)
}

// AheadRoom returns how much more short work may wait on the host, for all slots together. A host is
// refilled only when half of its tasks are gone, because fewer and larger entries of the log do the same.
func (h *Host) AheadRoom(now core.Instant) float64 {
	c := &h.cache
	waiting := h.busy - h.Slots()
	if !c.hasAheadRoom {
		c.hasAheadRoom = true
		c.aheadRoom = 0
		if waiting <= MaxAhead/2 {
			c.aheadRoom = h.spareTime(now)
		}
		h.markCached()
	}
	if waiting >= MaxAhead {
		return 0
	}
	return c.aheadRoom
}

// spareTime returns what is left of AheadTime in the host's slots. A run of unknown length leaves nothing.
func (h *Host) spareTime(now core.Instant) float64 {
	most := AheadTime.Seconds()
	spare := 0.0
	free := h.Slots()
	for _, r := range h.Runs {
		if !r.Begun {
			spare -= cmp.Or(r.Left(now), math.Inf(1))
			continue
		}
		free--
		if r.length().Seconds > 0 {
			spare += max(0, most-r.Left(now))
		}
	}
	for _, p := range h.Plans {
		spare -= p.Expected
	}
	return spare + float64(max(0, free))*most
}

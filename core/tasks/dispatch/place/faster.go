package place

import (
	"cmp"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
)

// This file decides when a task does better to wait for a full host than to take a free slot.

const (
	// MaxHold is how long a task waits for a faster host, and a slot stays empty for that reason.
	MaxHold = time.Minute
	// minEvidence is how many of the job's runs it takes to leave a slot empty.
	minEvidence = 2
)

// A Rival is a full host that should finish a task sooner than the free ones.
type Rival struct {
	Host *fleet.Host
	in   float64 // seconds until it has room
}

// rivalOf returns the rival of a free host, or zero.
func (c *Chooser) rivalOf(r *Request, free *fleet.Host) (best Rival) {
	takes := r.Length.Seconds * free.Factor(r.Length)
	limit := takes * (1 - TiePercent/100.0)
	faster := c.hostsThat(func(h *fleet.Host) bool {
		isFaster := h.Known && h.Usable() && h.Seconds(r.Length) < limit
		return isFaster && c.Objection(r, h) == None && !c.HasRoom(r, h)
	})
	if len(faster) == 0 || r.now.Sub(r.Deferred) >= MaxHold || c.otherWorkOutlasts(r, takes*r.Length.Risk) {
		return Rival{}
	}
	for _, h := range faster {
		in := h.RoomIn(r.now, h.NeedOf(r.Spec))
		if end := in + h.Seconds(r.Length); end < limit {
			best = Rival{h, in}
			limit = end
		}
	}
	return best
}

// otherWorkOutlasts reports whether the work that waits for the same hosts as a task, and the work that runs on
// them, keeps them busy for so many seconds. A task that ends by then delays nothing.
func (c *Chooser) otherWorkOutlasts(r *Request, seconds float64) bool {
	rate := func(h *fleet.Host) float64 {
		if !h.Known || !c.MayRun(r, h) {
			return 0
		}
		return 1 / r.Length.Factor(h.Speed, h.Speed.Share())
	}
	var capacity float64
	for _, h := range c.fleet.Hosts() {
		capacity += float64(h.Slots()) * seconds * rate(h)
	}
	work := c.queue.Work(r.Lane)
	for _, h := range c.fleet.Hosts() {
		if work >= capacity { // a long queue spares the look at every run
			break
		}
		speed := rate(h)
		for _, left := range h.SlotTimes(r.now) {
			work += min(left, seconds) * speed
		}
	}
	return work >= capacity
}

// IsProvenSlower reports whether a host's slot, which is empty since some time, may stay so. It may if even
// the job's shortest recent run there took longer than to wait for the rival and to have its longest run.
func (c *Chooser) IsProvenSlower(r *Request, h *fleet.Host, rival Rival, emptySince core.Instant) bool {
	model := c.fleet.Model
	here, shortest, _ := model.Runs(r.now, r.Key, h.Speed)
	// The rival's runs are short, and would expire first.
	there, _, longest := model.Runs(r.now.Add(-time.Hour), r.Key, rival.Host.Speed)
	for _, run := range h.Runs {
		// A run that has already taken too long counts before it ends.
		isSlow := run.Begun && r.now.Sub(run.Since).Seconds() > rival.in+longest
		if here == 1 && run.Key == r.Key && isSlow {
			here++
		}
	}
	if here < minEvidence {
		n, scaled, _ := model.Scaled(r.now, r.Key, h.Speed)
		here = n
		shortest = min(scaled, cmp.Or(shortest, scaled))
	}
	if there < minEvidence {
		there, _, longest = model.Scaled(r.now, r.Key, rival.Host.Speed)
	}
	isSoon := r.now.Sub(emptySince).Seconds()+rival.in < MaxHold.Seconds()
	return min(here, there) >= minEvidence && rival.in+longest < shortest && isSoon
}

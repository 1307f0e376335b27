package place

import (
	"math/rand/v2"
	"slices"
	"time"

	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// A turn of the log may take longer than a short task. So when no slot is free anywhere, a host gets such
// tasks ahead of time, and its runner starts the next as soon as a slot is free. If those before it take
// longer than expected, package grants asks the task back.

const (
	// maxAheadLength is the longest task that a host gets ahead of time.
	maxAheadLength = time.Second
	// AheadRuns is how many runs must have shown that a task is so short.
	AheadRuns = 8
)

// MayGoAhead reports whether a task may be given to a host that has no slot for it yet. It must be known to
// be short. It must also be free to run again, because a host that is lost takes with it what it was given.
func MayGoAhead(spec *wire.Spec, l estimate.Length) bool {
	isRepeatable := !spec.Once && !spec.Leased()
	isPlain := !spec.Urgent && len(spec.Need) == 0
	isShort := l.Seconds > 0 && l.Seconds*l.Risk <= maxAheadLength.Seconds()
	isProven := l.Runs >= AheadRuns || spec.Weight > 0
	return isRepeatable && isPlain && isShort && isProven
}

// chooseAhead returns the full host on which a short task should end first, or nil.
func (c *Chooser) chooseAhead(r *Request, rng *rand.Rand) *fleet.Host {
	if !MayGoAhead(r.Spec, r.Length) {
		return nil
	}
	hosts := c.hostsThat(func(h *fleet.Host) bool {
		if !c.takesAhead(h) || c.Objection(r, h) != None {
			return false
		}
		return h.Seconds(r.Length) <= min(h.AheadRoom(r.now), maxAheadLength.Seconds()) && c.hasProvenItself(r, h)
	})
	return draw(least(hosts, func(h *fleet.Host) float64 {
		return fleet.AheadTime.Seconds() - h.AheadRoom(r.now)/float64(h.Slots()) + h.Seconds(r.Length)
	}), rng)
}

// takesAhead reports whether a host's slots come free one by one, for any task.
func (c *Chooser) takesAhead(h *fleet.Host) bool {
	isWorking := h.Known && h.Usable() && !h.Row.Evict
	return isWorking && !h.HasWideTasks() && !slices.ContainsFunc(c.reserved[h], (*Reservation).holdsSlots)
}

// hasProvenItself reports whether a job's results on a host allow it to get tasks ahead of time. It
// must not be failing the job, and a list, a schedule or a named task must have succeeded there.
func (c *Chooser) hasProvenItself(r *Request, h *fleet.Host) bool {
	isSingle := r.N == 0 && r.Schedule == "" && !r.Spec.Named()
	return r.failuresOn(h).Failures == 0 && (isSingle || c.failures.Succeeded(r.Series, h.ID))
}

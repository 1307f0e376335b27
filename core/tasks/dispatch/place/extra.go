package place

import (
	"math/rand/v2"
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
)

// An alarm may report the very jobs that hold all slots. So each host has extra slots for alarms, and
// others for tasks with --urgent.

const (
	// AlarmSlots is how many alarms a host runs in addition to its slots.
	AlarmSlots = 4
	// AlarmSlotsPerUser is how many of them one user may have, each for another job. An alarm that
	// hangs thus blocks neither other users nor its owner's other alarm.
	AlarmSlotsPerUser = 2
	// UrgentSlots is how many urgent tasks a host runs in addition to its slots and its alarms.
	UrgentSlots = 4
)

// NewExtraRequest is like NewRequest, but for an extra slot. An alarm avoids no host. An urgent task
// merely prefers those that have not had it.
func (c *Chooser) NewExtraRequest(now core.Instant, t *task.Info, lane task.Lane, isAlarm bool) *Request {
	r := c.NewRequest(now, t, lane)
	r.isAlarm = isAlarm
	r.hadIt = nil
	r.failedOriginal = nil
	if isAlarm {
		r.avoidance = avoidance{}
	}
	return r
}

// ChooseExtra returns a host that has an extra slot for a request of NewExtraRequest, or nil.
func (c *Chooser) ChooseExtra(r *Request, rng *rand.Rand) *fleet.Host {
	filters := c.filters.urgent
	if r.isAlarm {
		filters = c.filters.alarm
	}
	hosts := c.hostsThat(func(h *fleet.Host) bool {
		return hasExtraSlot(h, r.Lane.Job, r.Spec.Urgent) && c.pairOf(r, h).run(filters) == None
	})
	hosts = prefer(hosts, func(h *fleet.Host) bool { return r.now >= h.Steady })
	hosts = prefer(hosts, func(h *fleet.Host) bool { return !slices.Contains(r.Tried, h.ID) })
	return draw(hosts, rng)
}

// hasExtraSlot reports whether a job may take one of a host's slots for alarms, or for urgent tasks.
func hasExtraSlot(h *fleet.Host, job task.Job, urgent bool) bool {
	var taken, byUser, byJob int
	count := func(c *fleet.Claim) {
		if !c.Extra || c.Spec.Exec || c.Spec.Urgent != urgent {
			return
		}
		taken++
		if c.Job.User == job.User {
			byUser++
		}
		if c.Job == job {
			byJob++
		}
	}
	for _, r := range h.Runs {
		count(&r.Claim)
	}
	for _, p := range h.Plans {
		count(&p.Claim)
	}
	if urgent {
		return taken < UrgentSlots
	}
	return taken < AlarmSlots && byUser < AlarmSlotsPerUser && byJob == 0
}

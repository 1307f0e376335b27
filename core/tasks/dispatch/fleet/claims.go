package fleet

import (
	"cmp"
	"maps"
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// A Claim is what one attempt takes of its host.
type Claim struct {
	Task   core.TaskID
	Parent core.TaskID // of an element
	Spec   *wire.Spec
	// Host is nil for a grant to a machine that the directory does not list.
	Host  *Host
	Need  []*wire.Amount
	Width int // in slots
	// Extra says that these slots are in addition to the host's own.
	Extra bool
	// Job is the job whose fair share counts the slots.
	Job     task.Job
	Series  exclude.Job
	Payload task.Payload
}

// Slots returns how many of its host's own slots the claim takes.
func (c *Claim) Slots() int {
	if c.Extra {
		return 0
	}
	return c.Width
}

// countSlots adds the slots of a claim to its host, or with sign -1 removes them.
func (c *Claim) countSlots(sign int) {
	c.Host.busy += sign * c.Slots()
	c.Host.wide += sign * (c.Width - 1)
}

// A Plan is an assignment on its way through the log.
type Plan struct {
	Claim
	Attempt uint32
	// Expected is how many seconds the attempt should take. It is infinite if nobody knows.
	Expected float64
	// Until is when the plan is given up. The dispatcher extends it while the log lags.
	Until core.Instant
}

// Plan returns the plan for a task, or nil.
func (f *Fleet) Plan(id core.TaskID) *Plan { return f.plans[id] }

// NumPlans returns how many plans there are.
func (f *Fleet) NumPlans() int { return len(f.plans) }

// Plans returns all plans, sorted by task.
func (f *Fleet) Plans() []*Plan {
	return slices.SortedFunc(maps.Values(f.plans), func(a, b *Plan) int { return task.CompareIDs(a.Task, b.Task) })
}

// AddPlan counts a plan against its host.
func (f *Fleet) AddPlan(p *Plan) {
	h := p.Host
	f.plans[p.Task] = p
	h.Plans = append(h.Plans, p)
	p.countSlots(1)
	if size := LargeSize(p.Need); size > 0 {
		h.Pool.large += size
		h.Pool.lastLarge = f.opt.Wall()
	}
	h.cache.addPlan(p)
}

// RemovePlan removes a plan that was applied or given up.
func (f *Fleet) RemovePlan(p *Plan) {
	h := p.Host
	delete(f.plans, p.Task)
	h.Plans = slices.DeleteFunc(h.Plans, func(other *Plan) bool { return other == p })
	p.countSlots(-1)
	h.Pool.large -= LargeSize(p.Need)
}

// A Run is an open grant of the ledger.
type Run struct {
	Claim
	Fence core.Fence
	// Instance is that of its host when the log granted it.
	Instance core.Instance
	Key      estimate.Key
	// Granted is when this leader first saw the grant.
	Granted core.Instant
	// Begun says that the attempt has had a slot since the time Since. Until then it waits on its host for one.
	Begun bool
	Since core.Instant
	// Started says that its runner has reported that it runs, or how it ended. Package grants sets it.
	Started bool
	// LackedRoom says that its runner has given it back for lack of room, although its host had reported enough.
	LackedRoom bool
	// Sending says that it only hands over its results, and that its slots are free.
	Sending bool
}

// AddRun counts a run against its host, which must not be nil.
func (f *Fleet) AddRun(now core.Instant, r *Run) {
	h := r.Host
	f.firstRuns[r.Key] = cmp.Or(f.firstRuns[r.Key], r)
	h.Runs = append(h.Runs, r)
	r.countSlots(1)
	h.Pool.large += LargeSize(r.Need)
	h.beginRuns(now)
}

// MarkSending frees the slots of a run that only hands over its results, and reports whether it has.
// It does so for as many runs as the host has slots, so that a host whose uploads lag gets no further work.
func (f *Fleet) MarkSending(now core.Instant, r *Run) bool {
	if r.Sending || r.Host.sending >= r.Host.Slots() {
		return false
	}
	r.Sending = true
	r.Host.sending++
	f.freeSlots(now, r)
	return true
}

// RemoveRun removes a run whose grant is closed.
func (f *Fleet) RemoveRun(now core.Instant, r *Run) {
	r.Host.Pool.large -= LargeSize(r.Need)
	if r.Sending {
		r.Host.sending--
		return
	}
	f.freeSlots(now, r)
}

func (f *Fleet) freeSlots(now core.Instant, r *Run) {
	if f.firstRuns[r.Key] == r {
		delete(f.firstRuns, r.Key)
	}
	h := r.Host
	if at := slices.Index(h.Runs, r); at >= 0 {
		h.Runs = slices.Delete(h.Runs, at, at+1)
	}
	r.countSlots(-1)
	h.beginRuns(now)
}

// beginRuns marks as many runs as begun as the host has slots. It takes the oldest first, as the runner does.
func (h *Host) beginRuns(now core.Instant) {
	free := h.Slots()
	for _, r := range h.Runs {
		if !r.Extra {
			free--
		}
		if !r.Begun && (free >= 0 || r.Extra) {
			r.Begun = true
			r.Since = now
		}
	}
}

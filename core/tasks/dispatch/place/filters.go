package place

import (
	"fmt"
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// A Reason says why a host cannot start a task now.
type Reason uint8

// The reasons, in the order in which the filters run. Their rows in the table say what they mean.
const (
	None Reason = iota
	NotUp
	NotNamed
	Impaired
	Suspected
	Returning
	TakesNoTasks
	NotItsTarget
	Evicting
	Outdated
	Flapping
	FailingJob
	FailedOriginal
	HadItBefore
	Unsuitable
	DiskFull
	Unmeasured
	ShortOfMemory
	OfferTaken
	MemoryTaken
	PoolShareTaken
	SlotsTaken
	Reserved
)

// LacksRoom reports whether the host may run the task, but has no room for it now.
func (r Reason) LacksRoom() bool { return r >= OfferTaken }

// Bars reports whether the host would not get the task even if it were idle.
func (r Reason) Bars() bool { return r != None && !r.LacksRoom() }

// A stage is a set of filters.
type stage uint8

const (
	usable   stage = 1 << iota // the host takes tasks at all; this equals fleet.Host.Usable
	eligible                   // it may run this task
	offer                      // its offer has what the task needs
	memory                     // that memory is really free
	slots                      // one of its own slots is free for the task
)

// A pair is what a filter looks at.
type pair struct {
	c    *Chooser
	r    *Request
	h    *fleet.Host
	need []*wire.Amount // only from the stage offer on
}

// A filter rejects some hosts for a task, and can say why.
type filter struct {
	reason  Reason
	stage   stage
	rejects func(pair) bool
	text    func(pair) string
}

func says(text string) func(pair) string { return func(pair) string { return text } }

// allFilters returns the filters in order. The first that rejects a host gives the reason that users see.
func allFilters() []filter {
	return []filter{
		{NotUp, usable, pair.isNotUp, func(p pair) string { return p.h.State }},
		{NotNamed, eligible, pair.isNotNamed, func(p pair) string { return "is not " + p.r.Spec.On }},
		{Impaired, usable, pair.isImpaired, func(p pair) string { return p.h.Impaired }},
		{Suspected, usable, pair.isSuspected, says("does not answer")},
		{Returning, usable, pair.isReturning, says("has just returned")},
		{TakesNoTasks, usable, pair.takesNoTasks, says("takes no tasks for now (hb doctor there says why)")},

		{NotItsTarget, eligible, pair.isNotItsTarget, says("is not the member of this element")},
		{Evicting, eligible, pair.isEvicting, says("drained with --kill-after, until hb resume")},
		{Outdated, eligible, pair.isOutdated, func(p pair) string { return ledger.Outdated(p.r.Spec, p.h.Row.Row) }},
		{Flapping, eligible, pair.flaps, says("was lost again and again")},
		{FailingJob, eligible, pair.failsJob, pair.failuresText},
		{FailedOriginal, eligible, pair.failedOriginal, says("failed the task that this one repeats")},
		{HadItBefore, eligible, pair.hadItBefore, says("had it before, and others have not")},
		{Unsuitable, eligible, pair.isUnsuitable, func(p pair) string { return ledger.Objection(p.r.Spec, p.h.Row) }},
		{DiskFull, eligible, pair.lacksDisk, pair.diskText},
		{Unmeasured, eligible, pair.isUnmeasured, says("has yet to report its free memory")},
		{ShortOfMemory, eligible, pair.isShortOfMemory, says("other programs leave too little memory")},

		{OfferTaken, offer, pair.lacksOffer, func(p pair) string { return p.h.OfferShortage(p.r.Spec) }},
		{MemoryTaken, memory, pair.lacksMemory, pair.memoryText},
		{PoolShareTaken, slots, pair.exceedsPoolShare, pair.poolShareText},
		{SlotsTaken, slots, pair.lacksSlots, pair.slotsText},
		{Reserved, slots, pair.isReserved, pair.reservationText},
	}
}

func (p pair) isNotUp() bool        { return !p.h.IsUp() }
func (p pair) isImpaired() bool     { return p.h.Impaired != "" }
func (p pair) isSuspected() bool    { return p.h.Suspected }
func (p pair) isReturning() bool    { return p.h.Returning }
func (p pair) takesNoTasks() bool   { return p.h.Slots() == 0 }
func (p pair) isNotItsTarget() bool { return p.r.Target != 0 && p.h.ID != p.r.Target }
func (p pair) flaps() bool          { return p.r.avoidsAsFlapping(p.h) }
func (p pair) failsJob() bool       { return p.r.failuresOn(p.h).Paused }
func (p pair) failedOriginal() bool { return slices.Contains(p.r.failedOriginal, uint64(p.h.ID)) }
func (p pair) hadItBefore() bool    { return slices.Contains(p.r.hadIt, p.h.ID) }

func (p pair) isNotNamed() bool { return !p.c.isNamed(p.r.Spec, p.h) }

// isNamed reports whether a task has no --on, or its --on means this host.
func (c *Chooser) isNamed(spec *wire.Spec, h *fleet.Host) bool {
	switch spec.On {
	case "", h.Name:
		return true
	case ledger.OnLeader:
		return c.fleet.IsLeader(h)
	}
	return spec.On == h.ID.String()
}

// isEvicting reports whether a drain would take the grant back at once. Other tasks find the host Unsuitable.
func (p pair) isEvicting() bool { return p.h.Row.Evict && p.r.Pinned() && !p.r.Spec.Drains() }

func (p pair) isOutdated() bool {
	row := p.h.Row.Row
	return ledger.Outdated(p.r.Spec, row) != "" && (p.r.Target != 0 || ledger.Serves(p.r.Spec, row))
}

// isUnsuitable reports whether the ledger rules the host out. It has already chosen the target of an element.
func (p pair) isUnsuitable() bool { return p.r.Target == 0 && !p.r.suits(p.h) }

// suits reports whether the ledger would let the task run on a host.
func (r *Request) suits(h *fleet.Host) bool { return ledger.Objection(r.Spec, h.Row) == "" }

func (p pair) lacksOffer() bool       { return !p.h.OfferCovers(p.need) }
func (p pair) lacksMemory() bool      { return !p.h.MemoryCovers(p.need) }
func (p pair) exceedsPoolShare() bool { return p.h.ExceedsPoolShare(p.need) }
func (p pair) lacksSlots() bool       { return p.h.Busy()+p.h.Width(p.need) > p.h.Slots() }
func (p pair) isReserved() bool       { return p.c.reservationAgainst(p.r, p.h, p.need) != nil }

func (p pair) failuresText() string {
	return fmt.Sprintf("failed %d tasks of this job in a row", p.r.failuresOn(p.h).Failures)
}

func (p pair) memoryText() string {
	reserved := fleet.BytesText(p.h.MemoryReserved())
	return fmt.Sprintf("tasks have reserved %s of the %s of memory that other programs leave", reserved, fleet.BytesText(p.h.MemoryRoom()))
}

func (p pair) poolShareText() string {
	return fmt.Sprintf("the pool %s has used up its share of the records, and gets such tasks one at a time", p.h.Pool.Name)
}

func (p pair) slotsText() string {
	text := fmt.Sprintf("%d of %d slots taken", p.h.Busy(), p.h.Slots())
	if width := p.h.Width(p.need); width > 1 {
		text += fmt.Sprintf(", and it takes %d", width)
	}
	return text
}

func (p pair) reservationText() string {
	return fmt.Sprintf("kept for task %s, which has waited longer for room", p.c.reservationAgainst(p.r, p.h, p.need).Task.ID)
}

// filterSets holds the parts of the table that the different questions run.
type filterSets struct {
	all, eligible, room []filter
	// An extra slot needs none of the host's own. An alarm does not wait for free memory either.
	urgent, alarm []filter
}

func newFilterSets() filterSets {
	of := func(stages stage) []filter {
		return slices.DeleteFunc(allFilters(), func(f filter) bool { return f.stage&stages == 0 })
	}
	return filterSets{
		all:      allFilters(),
		eligible: of(eligible),
		room:     of(offer | memory | slots),
		urgent:   of(usable | eligible | offer | memory),
		alarm:    of(usable | eligible | offer),
	}
}

// run returns the reason of the first filter that rejects the pair, or None.
func (p pair) run(filters []filter) Reason {
	for i := range filters {
		if filters[i].rejects(p) {
			return filters[i].reason
		}
	}
	return None
}

func (c *Chooser) pairOf(r *Request, h *fleet.Host) pair { return pair{c, r, h, h.NeedOf(r.Spec)} }

// Check returns why a host cannot start a task now, or None.
func (c *Chooser) Check(r *Request, h *fleet.Host) Reason { return c.pairOf(r, h).run(c.filters.all) }

// Text puts a reason that the filters have given for a task and a host into words. It returns "" for None.
func (c *Chooser) Text(r *Request, h *fleet.Host, reason Reason) string {
	for _, f := range c.filters.all {
		if f.reason == reason {
			return f.text(c.pairOf(r, h))
		}
	}
	return ""
}

// Objection returns why a host would not get a task even if it were usable and idle, or None.
func (c *Chooser) Objection(r *Request, h *fleet.Host) Reason {
	return pair{c: c, r: r, h: h}.run(c.filters.eligible)
}

// MayRun reports whether a host would get a task if it had room.
func (c *Chooser) MayRun(r *Request, h *fleet.Host) bool {
	return h.Usable() && c.Objection(r, h) == None
}

// HasRoom reports whether a host is usable, and has room for a task now.
func (c *Chooser) HasRoom(r *Request, h *fleet.Host) bool {
	return h.Ready() && c.pairOf(r, h).run(c.filters.room) == None
}

// Accepts reports whether Check would return None. It is faster, because most hosts lack room.
func (c *Chooser) Accepts(r *Request, h *fleet.Host) bool {
	return c.HasRoom(r, h) && c.Objection(r, h) == None
}

// AnyAccepts reports whether one of the hosts can start a task now.
func (c *Chooser) AnyAccepts(r *Request, hosts []*fleet.Host) bool {
	return slices.ContainsFunc(hosts, func(h *fleet.Host) bool { return c.Accepts(r, h) })
}

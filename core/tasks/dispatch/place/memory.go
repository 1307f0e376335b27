package place

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// A task that is the only one to reserve memory on a host may start there however little is free. This
// file keeps it from such a host for a while, if another will have enough.

// MemoryWait is how long a task waits for that other host, whose tasks may never end.
const MemoryWait = 2 * time.Minute

func (p pair) isUnmeasured() bool {
	return p.r.avoidsForMemory(p.h) && p.h.IsUnmeasured(p.r.now)
}

func (p pair) isShortOfMemory() bool { return p.r.avoidsForMemory(p.h) }

// avoidsForMemory reports whether the task avoids a host for the memory that it has, or may have.
func (r *Request) avoidsForMemory(h *fleet.Host) bool {
	if !r.shortOfMemory {
		return false
	}
	needsMemory := task.AmountOf(h.NeedOf(r.Spec), wire.Memory) > 0
	return needsMemory && h.IsUnmeasured(r.now) || h.IsShortFor(r.Spec)
}

// AwaitsMemory reports whether the task avoids the hosts that are short of memory for it.
func (r *Request) AwaitsMemory() bool { return r.shortOfMemory }

// mayAwaitMemory reports whether some hosts are short of memory for a task, or may be, and the task may
// still wait for another.
func (c *Chooser) mayAwaitMemory(r *Request) bool {
	most := task.AmountOf(r.Spec.Need, wire.Memory)
	if len(r.Spec.Argv) == 0 { // each host may define a need of its own
		most = math.MaxUint64
	}
	mayBeShort := func(h *fleet.Host) bool {
		return h.IsUnmeasured(r.now) || most > h.MemoryRoom() && h.IsShortFor(r.Spec)
	}
	if most == 0 || !slices.ContainsFunc(c.fleet.Hosts(), mayBeShort) {
		return false
	}
	return r.now < c.MemoryDeadline(r) && len(c.hostsWithMemory(r)) > 0
}

// hostsWithMemory returns the hosts that may run a task, and will have the memory for it. Those that
// have yet to report are among them.
func (c *Chooser) hostsWithMemory(r *Request) []*fleet.Host {
	return c.hostsThat(func(h *fleet.Host) bool {
		if h.IsUnmeasured(r.now) || h.HasOldLoad(r.now) && h.IsShortFor(r.Spec) {
			return r.suits(h)
		}
		if !h.Usable() || h.IsShortFor(r.Spec) || c.hasRefused(r.now, r.ID, h) {
			return false
		}
		reason := c.Objection(r, h)
		return reason == None || reason == DiskFull && !isTooSmall(h, r.Info)
	})
}

// MemoryDeadline returns when a task takes a host that is short of memory, or core.Never if its wait has
// not begun. The elements of a list share one wait, because a list is let into the queue in parts.
func (c *Chooser) MemoryDeadline(r *Request) core.Instant {
	wait, _ := c.queue.WaitOf(r.Lane)
	since := wait.ShortSince
	if since == 0 {
		return core.Never
	}
	led := c.fleet.Led
	queued := r.now.Add(-time.Duration(max(0, c.opt.Wall()-r.ReadyAt)))
	switch {
	case queued < led && since < led.Add(fleet.ReportWait): // it was probably waiting for the last leader, too
		return max(queued.Add(MemoryWait), led.Add(fleet.ReportWait))
	case r.N == 0:
		since = max(since, r.Since)
	}
	return since.Add(MemoryWait)
}

// AvoidsFreeHostForMemory reports whether a task avoids a host that could start it now, but is short of memory.
func (c *Chooser) AvoidsFreeHostForMemory(r *Request) bool {
	if !r.shortOfMemory {
		return false
	}
	return slices.ContainsFunc(c.fleet.Hosts(), func(h *fleet.Host) bool {
		hasSlot := h.Ready() || h.Usable() && r.Spec.Urgent
		if !hasSlot || !r.avoidsForMemory(h) || !h.HasRoom(h.NeedOf(r.Spec)) {
			return false
		}
		reason := c.Objection(r, h) // the filters for memory are the last that it runs
		return reason == Unmeasured || reason == ShortOfMemory
	})
}

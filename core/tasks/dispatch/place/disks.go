package place

import (
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// The leader does not know how much room the disks have. This file learns that from the attempts
// that are given back, and keeps files from the hosts where they will not fit.

const (
	// FirstDiskPause is how long a host gets no such files after a refusal.
	FirstDiskPause = 4 * time.Second
	// MaxDiskPause is up to where that pause doubles.
	MaxDiskPause = time.Minute
	// refusalLife is how long a refusal shows that a host has no room.
	refusalLife = 5 * time.Minute
	// crowdedFor is how long a host's refusals are put down to the files of its other tasks.
	crowdedFor = time.Hour
)

// A disk is what the attempts on one host have shown about its room.
type disk struct {
	shortages    map[core.TaskID]*shortage // by the list of their payloads
	freed        core.Instant              // when a run with files last left the host
	freedPayload task.Payload              // of that run
}

// A shortage is what a host's refusals say about its room for the payloads of one list, or of single tasks.
// Each size is infinite if nothing is known, or the host has since taken as much.
type shortage struct {
	smallest    float64 // of the refused sizes
	alone       float64 // the smallest size that it has refused while it ran no other task with files
	since, last core.Instant
	// misfits holds the tasks of size s.alone that the host has refused while it ran no other task with files.
	misfits map[core.TaskID]bool
	// Until the end of the pause, the host gets only payloads that stay below limit together. Then it gets one more at a time.
	limit float64
	pause time.Duration
	until core.Instant
}

func (c *Chooser) diskOf(h *fleet.Host) *disk {
	if c.disks[h] == nil {
		c.disks[h] = &disk{shortages: map[core.TaskID]*shortage{}}
	}
	return c.disks[h]
}

// shortageOf returns the shortage of a host for a list, or nil.
func (c *Chooser) shortageOf(h *fleet.Host, list core.TaskID) *shortage {
	if d := c.disks[h]; d != nil {
		return d.shortages[list]
	}
	return nil
}

// NoteNoRoom records that a host had no room for the files of a run.
func (c *Chooser) NoteNoRoom(now core.Instant, run *fleet.Run) {
	if run.Payload.Size == 0 || run.LackedRoom {
		return
	}
	run.LackedRoom = true
	d := c.diskOf(run.Host)
	list := run.Payload.List
	s := d.shortages[list]
	if s == nil {
		s = &shortage{smallest: math.Inf(1), alone: math.Inf(1)}
		d.shortages[list] = s
	}
	size := run.Payload.Size
	total := size
	isAlone := now.Sub(d.freed) >= time.Second
	if !isAlone { // the refusal may be older than that end
		total += d.freedPayload.SizeIn(list)
	}
	for _, other := range run.Host.Runs {
		if other.Payload.Size == 0 || other.LackedRoom {
			continue
		}
		isAlone = false
		// An earlier grant that had no room would have been given back before this one.
		if other.Started || other.Fence < run.Fence {
			total += other.Payload.SizeIn(list)
		}
	}
	isCrowdedByList := total > size && !list.IsZero() // those lines are sure to run out
	if math.IsInf(s.smallest, 1) || isCrowdedByList {
		s.since = now
	}
	if isAlone && size < s.alone {
		s.alone = size
		s.misfits = map[core.TaskID]bool{}
	}
	if isAlone && size == s.alone {
		s.misfits[run.Task] = true
	}
	if now >= s.until {
		s.pause = min(max(2*s.pause, FirstDiskPause), MaxDiskPause)
		s.limit = total
	}
	if total <= s.limit { // a larger payload says nothing about the limit, so it must not prolong the pause
		s.until = now.Add(s.pause)
	}
	s.limit = min(s.limit, total)
	s.smallest = min(s.smallest, size)
	s.last = now
	c.fullUntil = now.Add(refusalLife)
}

// NoteFreed records that a run has left its host.
func (c *Chooser) NoteFreed(now core.Instant, run *fleet.Run) {
	if run.Payload.Size > 0 && !run.LackedRoom {
		d := c.diskOf(run.Host)
		d.freed = now
		d.freedPayload = run.Payload
	}
}

// AnyDiskIsFull reports whether some host has lately had no room.
func (c *Chooser) AnyDiskIsFull(now core.Instant) bool { return now < c.fullUntil }

// HasRefused reports whether a host has had no room for a payload of at most this size, and has taken none since.
func (c *Chooser) HasRefused(h *fleet.Host, p task.Payload) bool {
	s := c.shortageOf(h, p.List)
	return s != nil && p.Size >= s.smallest
}

// noteRoom records that a host has had room for the files of a run. That refutes its refusals up to that size.
func (c *Chooser) noteRoom(run *fleet.Run) {
	s := c.shortageOf(run.Host, run.Payload.List)
	if s == nil || run.Payload.Size == 0 {
		return
	}
	total := run.Payload.Size
	for _, other := range run.Host.Runs {
		if other != run && other.Started {
			total += other.Payload.SizeIn(run.Payload.List)
		}
	}
	if run.Payload.Size >= s.alone {
		s.alone = math.Inf(1)
	}
	if run.Payload.Size >= s.smallest {
		s.smallest = s.alone
	}
	if total >= s.limit {
		s.limit = s.alone
		s.pause = 0
	}
}

// mayLackRoom reports whether a payload would not fit beside those that a host has, by its recent refusals.
func (c *Chooser) mayLackRoom(now core.Instant, h *fleet.Host, p task.Payload) bool {
	s := c.shortageOf(h, p.List)
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	total := p.Size
	for _, run := range h.Runs {
		if size := run.Payload.SizeIn(p.List); size < s.alone || !isUntried(now, run) { // otherwise it will be given back
			total += size
		}
	}
	for _, plan := range h.Plans {
		if size := plan.Payload.SizeIn(p.List); size < s.alone {
			total += size
		}
	}
	const rounding = 1e-9 // the limit is the same sum in another order
	return total*(1+rounding) >= s.limit
}

// PausesFor reports whether a host may lack room for a payload, and is not to try it now.
func (c *Chooser) PausesFor(now core.Instant, h *fleet.Host, p task.Payload) bool {
	return c.mayLackRoom(now, h, p) && (now < c.shortageOf(h, p.List).until || isTrying(now, h, p.List))
}

func (p pair) lacksDisk() bool {
	return p.r.fullDisks && p.r.Target == 0 && p.c.PausesFor(p.r.now, p.h, p.r.Payload())
}

// isTrying reports whether a host has a payload of a list that it may yet give back.
func isTrying(now core.Instant, h *fleet.Host, list core.TaskID) bool {
	return slices.ContainsFunc(h.Runs, func(r *fleet.Run) bool { return r.Payload.SizeIn(list) > 0 && isUntried(now, r) }) ||
		slices.ContainsFunc(h.Plans, func(p *fleet.Plan) bool { return p.Payload.SizeIn(list) > 0 })
}

// isUntried reports whether a run may yet be given back for lack of room. An older one has found room.
func isUntried(now core.Instant, r *fleet.Run) bool {
	return !r.Started && now.Sub(r.Granted) < FirstDiskPause
}

// MisfitCandidates returns the hosts that get a task whose files fit nowhere. A runner fails such a task only if
// it keeps getting it. Until the runner begins to do so, each try takes seconds, so it gets one at a time.
func (c *Chooser) MisfitCandidates(request *Request) []*fleet.Host {
	r := *request
	r.fullDisks = false
	list := r.Payload().List
	return slices.DeleteFunc(c.Candidates(&r), func(h *fleet.Host) bool {
		s := c.shortageOf(h, list)
		return s != nil && r.now.Sub(s.since) < core.DiskStall && isTrying(r.now, h, list)
	})
}

// IsTooSmall reports whether a host has shown that it will have no room for a payload when its tasks have ended.
func (c *Chooser) IsTooSmall(now core.Instant, h *fleet.Host, p task.Payload) bool {
	s := c.shortageOf(h, p.List)
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	return p.Size >= s.alone || p.Size >= s.smallest && s.last.Sub(s.since) >= crowdedFor
}

// MayHaveRoom reports whether some host may run a task and have room for its files.
func (c *Chooser) MayHaveRoom(now core.Instant, spec *wire.Spec, p task.Payload) bool {
	return p.Size > 0 && c.anyHostFor(spec, func(h *fleet.Host) bool { return !c.IsTooSmall(now, h, p) })
}

// FitsNowhere reports whether all hosts that may run a task have lately been too small for its files.
func (c *Chooser) FitsNowhere(r *Request) bool {
	return r.fullDisks && !c.MayHaveRoom(r.now, r.Spec, r.Payload())
}

// HasRoomElsewhere reports whether another host than that of a run may have room for its files. The leader
// knows a line's size only to within a quarter. So a host that has refused other lines of the same
// nominal size counts as having room until it has refused this line while running no other task with files.
func (c *Chooser) HasRoomElsewhere(now core.Instant, run *fleet.Run, t *wire.Task) bool {
	if run.Payload.Size == 0 {
		return false
	}
	tried := task.TriedOf(t)
	return c.anyHostFor(run.Spec, func(h *fleet.Host) bool {
		if h == run.Host {
			return false
		}
		if !c.IsTooSmall(now, h, run.Payload) {
			return true
		}
		s := c.shortageOf(h, run.Payload.List)
		isBorderline := t.N > 0 && run.Payload.Size == s.alone && !s.misfits[run.Task]
		return isBorderline && len(tried) < task.MaxTried && (!slices.Contains(tried, h.ID) || s.last.Sub(s.since) < crowdedFor)
	})
}

// anyHostFor reports whether a host that may run a task matches. It reports false for an element of --all,
// which has no choice.
func (c *Chooser) anyHostFor(spec *wire.Spec, match func(*fleet.Host) bool) bool {
	if spec.All {
		return false
	}
	hosts := c.fleet.Hosts()
	if spec.On != "" {
		if only := c.fleet.Named(spec.On); only != nil {
			hosts = []*fleet.Host{only}
		}
	}
	return slices.ContainsFunc(hosts, func(h *fleet.Host) bool {
		return h.Usable() && match(h) && ledger.Objection(spec, h.Row) == ""
	})
}

// ForgetShortages drops what no task has asked about for long.
func (c *Chooser) ForgetShortages(now core.Instant) {
	for _, d := range c.disks { // in any order
		maps.DeleteFunc(d.shortages, func(_ core.TaskID, s *shortage) bool { return now.Sub(s.last) >= crowdedFor })
	}
}

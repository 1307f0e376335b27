package dispatch

import (
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// The leader does not know how much room the disks have. This file learns that from the attempts
// that are given back, and keeps files from the hosts where they will not fit.

const (
	// After a refusal, a host gets no such files for firstDiskPause. The pause doubles up to maxDiskPause.
	firstDiskPause = 4 * time.Second
	maxDiskPause   = time.Minute
	// refusalLife is how long a refusal shows that a host has no room.
	refusalLife = 5 * time.Minute
	// crowdedFor is how long a host's refusals are put down to the files of its other tasks.
	crowdedFor = time.Hour
)

// A parcel is the files that a task brings. Only the sizes of one list can be compared, since the leader
// knows them only relative to its mean. The zero value stands for no files.
type parcel struct {
	list core.TaskID // of an element; zero for a single task
	size float64     // of an element over the mean of its list; of a single task in bytes
}

// parcelOf returns the parcel of a task, or of element n of a list.
func parcelOf(spec *wire.Spec, list core.TaskID, n uint32) parcel {
	bytes := spec.GetFiles().GetSize() + spec.GetInput().GetSize()
	switch {
	case bytes == 0:
		return parcel{}
	case n == 0:
		return parcel{size: float64(bytes)}
	case spec.LineWeight(n) > 0:
		return parcel{list, spec.LineWeight(n)}
	}
	return parcel{list, 1}
}

func parcelOfTask(t *wire.Task) parcel { return parcelOf(t.Spec, jobOf(t).parent, t.N) }

func (w *waiting) parcel() parcel { return parcelOf(w.spec, w.parent, w.n) }

// A shortage is what a host's refusals say about its room for the parcels of one list, or of single tasks.
// Each size is infinite if nothing is known, or the host has since taken as much.
type shortage struct {
	smallest    float64 // of the refused sizes
	alone       float64 // the smallest size that it has refused while it ran no other task with files
	since, last core.Instant
	// Until the end of the pause, the host gets only parcels that stay below limit together. Then it gets one more at a time.
	limit float64
	pause time.Duration
	until core.Instant
}

// noteNoRoom records that a host had no room for the files of a grant.
func (m *Machine) noteNoRoom(now core.Instant, h *host, g *grant) {
	s := h.shortages[g.parcel.list]
	if s == nil {
		s = &shortage{smallest: math.Inf(1), alone: math.Inf(1)}
		h.shortages[g.parcel.list] = s
	}
	size := g.parcel.size
	total := size
	isAlone := true
	for _, other := range h.runs {
		// An earlier grant that had no room would have been given back before this one.
		hasFiles := other.started || other.fence < g.fence && !other.lackedRoom
		if hasFiles && other.parcel.size > 0 {
			isAlone = false
			total += other.parcel.sizeIn(g.parcel.list)
		}
	}
	isCrowdedByList := total > size && !g.parcel.list.IsZero() // those lines are sure to run out
	if math.IsInf(s.smallest, 1) || isCrowdedByList {
		s.since = now
	}
	if isAlone {
		s.alone = min(s.alone, size)
	}
	if now >= s.until {
		s.pause = min(max(2*s.pause, firstDiskPause), maxDiskPause)
		s.limit = total
	}
	s.limit = min(s.limit, total)
	s.smallest = min(s.smallest, size)
	s.last = now
	s.until = now.Add(s.pause)
	m.fullUntil = now.Add(refusalLife)
}

// sizeIn returns the parcel's size if it can be compared with those of a list, or else 0.
func (p parcel) sizeIn(list core.TaskID) float64 {
	if p.list != list {
		return 0
	}
	return p.size
}

// hasRefused reports whether the host has had no room for a parcel of at most this size, and has taken none since.
func (h *host) hasRefused(p parcel) bool {
	s := h.shortages[p.list]
	return s != nil && p.size >= s.smallest
}

// noteRoom records that a host has had room for the files of a grant. That refutes its refusals up to that size.
func (h *host) noteRoom(g *grant) {
	s := h.shortages[g.parcel.list]
	if s == nil || g.parcel.size == 0 {
		return
	}
	total := g.parcel.size
	for _, other := range h.runs {
		if other != g && other.started {
			total += other.parcel.sizeIn(g.parcel.list)
		}
	}
	if g.parcel.size >= s.alone {
		s.alone = math.Inf(1)
	}
	if g.parcel.size >= s.smallest {
		s.smallest = s.alone
	}
	if total >= s.limit {
		s.limit = s.alone
		s.pause = 0
	}
}

// mayLackRoom reports whether a parcel would not fit beside those that the host has, by its recent refusals.
func (h *host) mayLackRoom(now core.Instant, p parcel) bool {
	s := h.shortages[p.list]
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	total := p.size
	for _, g := range h.runs {
		if size := g.parcel.sizeIn(p.list); size < s.alone { // a larger one is only being tried
			total += size
		}
	}
	for _, plan := range h.plans {
		if size := plan.parcel.sizeIn(p.list); size < s.alone {
			total += size
		}
	}
	return total >= s.limit
}

// pausesFor reports whether the host may lack room for a parcel, and is not to try it now.
func (h *host) pausesFor(now core.Instant, p parcel) bool {
	return h.mayLackRoom(now, p) && (now < h.shortages[p.list].until || h.isTrying(now, p.list))
}

// isTrying reports whether the host has a parcel of a list that it may yet give back.
func (h *host) isTrying(now core.Instant, list core.TaskID) bool {
	isUntried := func(g *grant) bool {
		isRecent := now.Sub(g.given) < firstDiskPause // an older grant has found room, or it would be back
		return g.parcel.sizeIn(list) > 0 && !g.started && isRecent
	}
	return slices.ContainsFunc(h.runs, isUntried) || slices.ContainsFunc(h.plans, func(p *plan) bool { return p.parcel.sizeIn(list) > 0 })
}

// takesMisfit reports whether the host gets a parcel that fits nowhere. A runner fails such a task only if
// it keeps getting it. Until the runner begins to do so, each try takes seconds, so it gets one at a time.
func (h *host) takesMisfit(now core.Instant, p parcel) bool {
	s := h.shortages[p.list]
	return s == nil || now.Sub(s.since) >= core.DiskStall || !h.isTrying(now, p.list)
}

// isTooSmallFor reports whether the host has shown that it will have no room for a parcel when its tasks have ended.
func (h *host) isTooSmallFor(now core.Instant, p parcel) bool {
	s := h.shortages[p.list]
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	return p.size >= s.alone || p.size >= s.smallest && s.last.Sub(s.since) >= crowdedFor
}

// mayHaveRoom reports whether some host besides the given one, which may be nil, may run a task and have
// room for its files. It reports false for an element of --all, which has no choice.
func (m *Machine) mayHaveRoom(now core.Instant, spec *wire.Spec, p parcel, besides *host) bool {
	if p.size == 0 || spec.All {
		return false
	}
	hosts := m.hosts
	if only := m.only(&placement{on: spec.On}); only != nil {
		hosts = []*host{only}
	}
	return slices.ContainsFunc(hosts, func(h *host) bool {
		return h != besides && h.usable() && !h.isTooSmallFor(now, p) && ledger.Objection(spec, h.row) == ""
	})
}

// forgetShortages drops what no task has asked about for long.
func (h *host) forgetShortages(now core.Instant) {
	maps.DeleteFunc(h.shortages, func(_ core.TaskID, s *shortage) bool { return now.Sub(s.last) >= crowdedFor })
}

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

// A payload is the files that a task brings. Only the sizes of one list can be compared, since the leader
// knows them only relative to its mean. The zero value stands for no files.
type payload struct {
	list core.TaskID // of an element; zero for a single task
	size float64     // of an element over the mean of its list; of a single task in bytes
}

// payloadOf returns the payload of a task, or of element n of a list.
func payloadOf(spec *wire.Spec, list core.TaskID, n uint32) payload {
	bytes := spec.GetFiles().GetSize() + spec.GetInput().GetSize()
	switch {
	case bytes == 0:
		return payload{}
	case n == 0:
		return payload{size: float64(bytes)}
	case spec.LineWeight(n) > 0:
		return payload{list, spec.LineWeight(n)}
	}
	return payload{list, 1}
}

func payloadOfTask(t *wire.Task) payload { return payloadOf(t.Spec, jobOf(t).parent, t.N) }

func (w *waiting) payload() payload { return payloadOf(w.spec, w.parent, w.n) }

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

// noteNoRoom records that a host had no room for the files of a grant.
func (m *Machine) noteNoRoom(now core.Instant, h *host, g *grant) {
	s := h.shortages[g.payload.list]
	if s == nil {
		s = &shortage{smallest: math.Inf(1), alone: math.Inf(1)}
		h.shortages[g.payload.list] = s
	}
	size := g.payload.size
	total := size
	isAlone := now.Sub(h.filesFreed) >= time.Second
	if !isAlone { // the refusal may be older than that end
		total += h.freedPayload.sizeIn(g.payload.list)
	}
	for _, other := range h.runs {
		if other.payload.size == 0 || other.lackedRoom {
			continue
		}
		isAlone = false
		// An earlier grant that had no room would have been given back before this one.
		if other.started || other.fence < g.fence {
			total += other.payload.sizeIn(g.payload.list)
		}
	}
	isCrowdedByList := total > size && !g.payload.list.IsZero() // those lines are sure to run out
	if math.IsInf(s.smallest, 1) || isCrowdedByList {
		s.since = now
	}
	if isAlone && size < s.alone {
		s.alone = size
		s.misfits = map[core.TaskID]bool{}
	}
	if isAlone && size == s.alone {
		s.misfits[g.task] = true
	}
	if now >= s.until {
		s.pause = min(max(2*s.pause, firstDiskPause), maxDiskPause)
		s.limit = total
	}
	if total <= s.limit { // a larger payload says nothing about the limit, so it must not prolong the pause
		s.until = now.Add(s.pause)
	}
	s.limit = min(s.limit, total)
	s.smallest = min(s.smallest, size)
	s.last = now
	m.fullUntil = now.Add(refusalLife)
}

// noteFilesFreed records that a grant has left the host.
func (h *host) noteFilesFreed(now core.Instant, g *grant) {
	if g.payload.size > 0 && !g.lackedRoom {
		h.filesFreed = now
		h.freedPayload = g.payload
	}
}

// sizeIn returns the payload's size if it can be compared with those of a list, or else 0.
func (p payload) sizeIn(list core.TaskID) float64 {
	if p.list != list {
		return 0
	}
	return p.size
}

// hasRefused reports whether the host has had no room for a payload of at most this size, and has taken none since.
func (h *host) hasRefused(p payload) bool {
	s := h.shortages[p.list]
	return s != nil && p.size >= s.smallest
}

// noteRoom records that a host has had room for the files of a grant. That refutes its refusals up to that size.
func (h *host) noteRoom(g *grant) {
	s := h.shortages[g.payload.list]
	if s == nil || g.payload.size == 0 {
		return
	}
	total := g.payload.size
	for _, other := range h.runs {
		if other != g && other.started {
			total += other.payload.sizeIn(g.payload.list)
		}
	}
	if g.payload.size >= s.alone {
		s.alone = math.Inf(1)
	}
	if g.payload.size >= s.smallest {
		s.smallest = s.alone
	}
	if total >= s.limit {
		s.limit = s.alone
		s.pause = 0
	}
}

// mayLackRoom reports whether a payload would not fit beside those that the host has, by its recent refusals.
func (h *host) mayLackRoom(now core.Instant, p payload) bool {
	s := h.shortages[p.list]
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	total := p.size
	for _, g := range h.runs {
		if size := g.payload.sizeIn(p.list); size < s.alone || !g.isUntried(now) { // otherwise it will be given back
			total += size
		}
	}
	for _, plan := range h.plans {
		if size := plan.payload.sizeIn(p.list); size < s.alone {
			total += size
		}
	}
	const rounding = 1e-9 // the limit is the same sum in another order
	return total*(1+rounding) >= s.limit
}

// pausesFor reports whether the host may lack room for a payload, and is not to try it now.
func (h *host) pausesFor(now core.Instant, p payload) bool {
	return h.mayLackRoom(now, p) && (now < h.shortages[p.list].until || h.isTrying(now, p.list))
}

// isTrying reports whether the host has a payload of a list that it may yet give back.
func (h *host) isTrying(now core.Instant, list core.TaskID) bool {
	isUntried := func(g *grant) bool { return g.payload.sizeIn(list) > 0 && g.isUntried(now) }
	return slices.ContainsFunc(h.runs, isUntried) || slices.ContainsFunc(h.plans, func(p *plan) bool { return p.payload.sizeIn(list) > 0 })
}

// isUntried reports whether a grant may yet be given back for lack of room. An older one has found room.
func (g *grant) isUntried(now core.Instant) bool {
	return !g.started && now.Sub(g.given) < firstDiskPause
}

// takesMisfit reports whether the host gets a payload that fits nowhere. A runner fails such a task only if
// it keeps getting it. Until the runner begins to do so, each try takes seconds, so it gets one at a time.
func (h *host) takesMisfit(now core.Instant, p payload) bool {
	s := h.shortages[p.list]
	return s == nil || now.Sub(s.since) >= core.DiskStall || !h.isTrying(now, p.list)
}

// isTooSmallFor reports whether the host has shown that it will have no room for a payload when its tasks have ended.
func (h *host) isTooSmallFor(now core.Instant, p payload) bool {
	s := h.shortages[p.list]
	if s == nil || now.Sub(s.last) >= refusalLife {
		return false
	}
	return p.size >= s.alone || p.size >= s.smallest && s.last.Sub(s.since) >= crowdedFor
}

// mayHaveRoom reports whether some host may run a task and have room for its files.
func (m *Machine) mayHaveRoom(now core.Instant, spec *wire.Spec, p payload) bool {
	return p.size > 0 && m.anyHostFor(spec, func(h *host) bool { return !h.isTooSmallFor(now, p) })
}

// fitsNowhere reports whether all hosts that may run a task have lately been too small for its files.
func (m *Machine) fitsNowhere(now core.Instant, p *placement) bool {
	return p.disksAt != 0 && !m.mayHaveRoom(now, p.spec, p.payload())
}

// hasRoomElsewhere reports whether another host than that of a grant may have room for its files. The leader
// knows a line's size only to within a quarter. So a host that has refused other lines of the same
// nominal size counts as having room until it has refused this line while running no other task with files.
func (m *Machine) hasRoomElsewhere(now core.Instant, g *grant, t *wire.Task) bool {
	if g.payload.size == 0 {
		return false
	}
	tried := triedOf(t)
	return m.anyHostFor(g.spec, func(h *host) bool {
		if h.id == g.node {
			return false
		}
		if !h.isTooSmallFor(now, g.payload) {
			return true
		}
		s := h.shortages[g.payload.list]
		isBorderline := t.N > 0 && g.payload.size == s.alone && !s.misfits[g.task]
		return isBorderline && len(tried) < mostTried && (!slices.Contains(tried, h.id) || s.last.Sub(s.since) < crowdedFor)
	})
}

// anyHostFor reports whether a host that may run a task matches. It reports false for an element of --all,
// which has no choice.
func (m *Machine) anyHostFor(spec *wire.Spec, match func(*host) bool) bool {
	if spec.All {
		return false
	}
	hosts := m.hosts
	if only := m.only(&placement{on: spec.On}); only != nil {
		hosts = []*host{only}
	}
	return slices.ContainsFunc(hosts, func(h *host) bool {
		return h.usable() && match(h) && ledger.Objection(spec, h.row) == ""
	})
}

// forgetShortages drops what no task has asked about for long.
func (h *host) forgetShortages(now core.Instant) {
	maps.DeleteFunc(h.shortages, func(_ core.TaskID, s *shortage) bool { return now.Sub(s.last) >= crowdedFor })
}

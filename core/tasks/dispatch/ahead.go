package dispatch

import (
	"cmp"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// The thresholds of what is given ahead of time (the package comment says why).
const (
	// aheadShort is the longest task that is.
	aheadShort = time.Second
	// aheadRuns is how many runs must have shown that.
	aheadRuns = 8
	// aheadTime is how much work at most waits for each slot of a member, and
	// aheadMost how many tasks for all of them: a few turns of the log.
	aheadTime = 100 * time.Millisecond
	aheadMost = 128
	// aheadLate is when a task that its member has not started yet is asked back.
	aheadLate = 500 * time.Millisecond
)

// mayBeAhead reports whether a task may be given to a member that has no slot for it yet: it is
// known to be short, and may run again if it is lost.
func mayBeAhead(spec *wire.Spec, l estimate.Length) bool {
	return !spec.GetOnce() && !spec.GetUrgent() && !spec.Leased() && len(spec.GetNeed()) == 0 && l.Seconds > 0 && l.Seconds*l.Risk <= aheadShort.Seconds() &&
		(l.Runs >= aheadRuns || spec.GetWeight() > 0)
}

// begin counts as running, of the grants of a host, as many as it has slots, the
// oldest first: so its runner starts them. Those of the reserve need no slot.
func (h *host) begin(now core.Instant) {
	free := h.slots()
	for _, g := range h.runs {
		if !g.reserve {
			free--
		}
		if !g.begun && (free >= 0 || g.reserve) {
			g.begun, g.since = true, now
		}
	}
}

// ahead finds a host for a short task for which no slot is free: that on which it should be done
// first, of those that have little to do besides what runs, and where its job has succeeded.
func (m *Machine) ahead(now core.Instant, p *placement) *host {
	if !mayBeAhead(p.spec, p.length) {
		return nil
	}
	hosts := m.filter(func(h *host) bool {
		return h.known && h.usable() && !h.row.Evict && h.wide == 0 && !slices.ContainsFunc(h.reservations, (*reservation).holdsSlots) &&
			p.objection(h) == "" &&
			h.seconds(p.length) <= min(m.room(now, h), aheadShort.Seconds()) && m.mayGetAhead(p, h)
	})
	return m.draw(least(hosts, func(h *host) float64 {
		return aheadTime.Seconds() - m.room(now, h)/float64(h.slots()) + h.seconds(p.length)
	}))
}

// mayGetAhead reports whether a job's results on a host allow it to get tasks ahead of time. It
// must not be failing the job, and a list, a schedule or a named task must have succeeded there.
func (m *Machine) mayGetAhead(p *placement, h *host) bool {
	plain := p.n == 0 && p.schedule == "" && !p.spec.Named()
	return p.failures(h).Failures == 0 && (plain || m.failures.Succeeded(p.series, h.id))
}

// room is for how many seconds of short tasks, all slots together, a host has room
// beyond what its slots do. It is filled up when half of it is free: fewer and
// larger entries of the log do the same.
func (m *Machine) room(now core.Instant, h *host) float64 {
	waits := h.busy() - h.slots()
	if h.room == nil {
		room := 0.0
		if waits <= aheadMost/2 {
			room = m.spareTime(now, h)
		}
		h.room = &room
		m.estimated = append(m.estimated, h)
	}
	if waits >= aheadMost {
		return 0
	}
	return *h.room
}

// spareTime is what is left of aheadTime in its slots. A run of which nobody knows
// how long it takes leaves nothing.
func (m *Machine) spareTime(now core.Instant, h *host) float64 {
	most := aheadTime.Seconds()
	spare, slots := 0.0, h.slots()
	for _, g := range h.runs {
		switch {
		case !g.begun:
			spare -= cmp.Or(m.left(now, h, g), math.Inf(1))
		case m.model.Length(g.key).Seconds > 0:
			spare += max(0, most-m.left(now, h, g))
			slots--
		default:
			slots--
		}
	}
	for _, p := range h.plans {
		spare -= p.expected
	}
	return spare + float64(max(0, slots))*most
}

// shortWaits says whether something in the queue may be given ahead of time.
func (m *Machine) shortWaits() bool {
	return slices.ContainsFunc(m.queue.order, func(l *lane) bool {
		return l.tasks.len() > 0 && mayBeAhead(l.tasks.first().spec, m.model.Length(l.tasks.first().key))
	})
}

// askBack asks a runner for what it has not started, and has had for too long or
// shall not have any more.
func (m *Machine) askBack(now core.Instant, h *host, waiting []core.Fence) {
	asked := map[core.Fence]bool{} // a worker may repeat a fence
	for _, f := range waiting {
		t, open := m.opt.Ledger().OpenGrant(f)
		if !open || asked[f] || core.NodeID(ledger.OpenAttempt(t).Node) != h.id {
			continue
		}
		g := m.grants[core.TaskID(t.Id)]
		if g == nil || g.taken != 0 || !h.row.Drained && now < g.given.Add(aheadLate) {
			continue
		}
		asked[f] = true
		m.recall(g, t)
	}
}

// recallFailing asks back the tasks that a member got ahead of time, once it fails their job.
func (m *Machine) recallFailing(now core.Instant, ended *grant) {
	if !m.isFailing(now, m.byID[ended.node], ended.series, ended.spec) {
		return
	}
	for _, g := range m.byID[ended.node].runs {
		if t, open := m.opt.Ledger().OpenGrant(g.fence); open && g.series == ended.series && !g.begun && !g.recalled {
			m.recall(g, t)
		}
	}
}

func (m *Machine) recall(g *grant, t *wire.Task) {
	g.recalled = true
	m.put(Kill{g.node, &wire.Kill{Task: t.Id, Fence: uint64(g.fence), Instance: ledger.OpenAttempt(t).Instance, Reason: "it waits", Unstarted: true}})
}

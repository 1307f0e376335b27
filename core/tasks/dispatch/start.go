package dispatch

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

const (
	// startEvery is how often open grants are checked for having started.
	startEvery = time.Second
	// startLimit is how long a member with a free slot may take to start an
	// attempt before it is asked to give it back.
	startLimit = 5 * time.Second
	// abandonAfter is when a grant that is neither started nor given back is
	// taken anyway. A task that may not run again then ends as unknown, so its
	// member gets abandonOnceAfter.
	abandonAfter     = 10 * time.Second
	abandonOnceAfter = 30 * time.Second
	// startSlacks is how often the slack for overload is added to these three limits.
	startSlacks = 5
	// maxStartBackoff is the most by which they are multiplied; see startBackoff.
	maxStartBackoff = 6
	// silenceExcuses is for how long after a grant a machine's silence restarts them.
	silenceExcuses = 30 * time.Second
	// refusalsMost is how many attempts in a row a member may refuse unasked
	// before it counts as not starting its tasks.
	refusalsMost = 3
)

// checkStarts asks back the grants that should have started and have not, and
// takes them if their member does not answer.
func (m *Machine) checkStarts(now core.Instant) {
	if len(m.grants) == 0 || m.opt.Finishing == nil {
		m.starts = core.Never
		return
	}
	if m.starts == core.Never {
		m.starts = now.Add(startEvery)
	}
	if now < m.starts {
		return
	}
	m.starts = now.Add(startEvery)
	for _, h := range m.hosts {
		for _, g := range h.runs {
			if h.state == directory.Up {
				m.checkStart(now, h, g)
			}
		}
	}
	m.moveLateLines(now)
}

func (m *Machine) checkStart(now core.Instant, h *host, g *grant) {
	if m.opt.Finishing(g.fence) {
		m.started(h, g)
	}
	if g.spec.Exec {
		m.checkExecStart(now, h, g)
		return
	}
	g.overdue = false
	// Files take as long as they take, and a slot may never come free.
	due := g.begun && !(g.held && fetches(g.spec))
	if g.started || m.awaitsWorker(h, g) || !due && h.impaired == "" && h.slots() > 0 {
		g.excused = now
		return
	}
	if h.suspected && now.Sub(g.since) < silenceExcuses {
		g.excused = now // the wait counts from its return; if it stays away, it is called down
		return
	}
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	waited := now.Sub(m.countFrom(max(g.excused, g.since, h.arrived))) - startSlacks*m.opt.Overload.Slack()
	if directory.IsWorker(h.row) {
		waited -= startEvery // its silence may be noticed one check later
	}
	waited /= startBackoff(t, h)
	if !open || waited < startLimit {
		return
	}
	if due && !g.recalled {
		m.missed(h)
	}
	g.recalled = true
	g.overdue = true
	why := h.name + " did not start it"
	m.put(Kill{h.id, &wire.Kill{
		Task: t.Id, Fence: uint64(g.fence), Reason: why, Unstarted: true,
		Instance: ledger.OpenAttempt(t).Instance, Repeatable: g.repeatable(),
	}})
	limit := abandonAfter
	if g.once {
		limit = abandonOnceAfter
	}
	// A step of a rolling run is for that member alone, and has its own time limit.
	if waited >= limit && g.spec.GetTurns() == nil && m.opt.Ledger().Features() >= core.FeaturesAbandon {
		m.abandon(now, g, why+", and did not give it back")
	}
}

// startBackoff returns the factor for the start limits of a task that was taken from this host before.
// If the host's link is merely slow, fixed limits would take the task back for ever.
func startBackoff(t *wire.Task, h *host) time.Duration {
	factor := time.Duration(1)
	for _, a := range t.GetAttempts() {
		if core.NodeID(a.Node) == h.id && a.Outcome != "" && a.Outcome != ledger.Ended {
			factor++
		}
	}
	return min(factor, maxStartBackoff)
}

// countFrom returns the effective start of a wait for a member; see Options.CountFrom.
func (m *Machine) countFrom(began core.Instant) core.Instant {
	if m.opt.CountFrom == nil {
		return began
	}
	return m.opt.CountFrom(began)
}

// awaitsWorker reports whether an earlier leader made a grant, to a worker that has yet to report
// to this one. The attempt has probably been running for long. If the worker stays away, it is
// called down, and loses its grants that way.
func (m *Machine) awaitsWorker(h *host, g *grant) bool {
	return directory.IsWorker(h.row) && !h.reported && g.given <= m.led
}

// fetches reports whether a member must fetch something before it starts a task.
func fetches(s *wire.Spec) bool { return s.GetFiles() != nil || bringsFiles(s) || s.GetItems() != nil }

// abandon takes a grant from a member that is up, once its lease is over.
func (m *Machine) abandon(now core.Instant, g *grant, why string) {
	g.abandoned = true
	proposed := now < g.taken || g.taken != 0 && m.logLags()
	if proposed || now < m.leaseEnd(g) {
		return
	}
	g.taken = now.Add(ReplanAfter)
	m.put(Propose{&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{
		Task: g.task[:], Fence: uint64(g.fence), Reason: why, Abandoned: true,
	}}}})
}

// started records that an attempt has run on its member.
func (m *Machine) started(h *host, g *grant) {
	if g.started {
		return
	}
	g.started, g.abandoned, h.refusals = true, false, 0
	if g.runs {
		h.noteRoom(g)
	}
	if t, open := m.opt.Ledger().OpenGrant(g.fence); open && g.runs {
		m.blameStarts(g, t)
	}
	if h.missed && !g.spec.Exec { // that starts even where other tasks cannot
		h.missed = false
		m.put(Start{Node: h.id, OK: true})
	}
}

// missed records that a member did not start an attempt.
func (m *Machine) missed(h *host) {
	h.missed, h.refusals = true, 0
	m.put(Start{Node: h.id})
}

// countRefusal counts an attempt that its member gave back although it had a
// slot, the files, and no order to.
func (m *Machine) countRefusal(h *host, g *grant) {
	if !g.begun || g.recalled || g.cancelled || g.taken != 0 || h.row.Drained || h.state != directory.Up || fetches(g.spec) {
		return
	}
	if g.spec.Exec {
		return // it was granted whatever the state of the member
	}
	if ledger.Unfit(g.spec, h.row.Offer) != "" {
		return // it has said why, such as that it lacks the submitter's account
	}
	if t, open := m.opt.Ledger().OpenGrant(g.fence); !open || core.Instance(ledger.OpenAttempt(t).Instance) != h.instance {
		return
	}
	if h.refusals++; h.refusals >= refusalsMost {
		m.missed(h)
	}
}

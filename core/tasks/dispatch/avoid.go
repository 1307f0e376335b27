package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

const (
	// mostTried bounds how many members are remembered of one task.
	mostTried = 16
	// elsewhereFor is how long a task that is tried again waits for a member that has not had it.
	elsewhereFor = 5 * time.Second
)

// triedOf returns the members on which a task has failed or could not start, the latest first. For
// one with files it adds those that gave it back since, which have no room for them.
func triedOf(t *wire.Task) (tried []core.NodeID) {
	if t.Target != 0 || t.Spec.GetOn() != "" {
		return nil
	}
	failed := false
	for _, a := range slices.Backward(t.Attempts) {
		failed = failed || a.Outcome == ledger.Ended
		counts := a.Outcome == ledger.Ended || a.Result.GetUnstarted() || !failed && bringsFiles(t.Spec)
		if id := core.NodeID(a.Node); counts && len(tried) < mostTried && !slices.Contains(tried, id) {
			tried = append(tried, id)
		}
	}
	return tried
}

func bringsFiles(s *wire.Spec) bool {
	return len(s.GetFiles().GetId()) > 0 || len(s.GetInput().GetId()) > 0
}

// seriesOf returns the job for which a task's failures count, or zero.
func (m *Machine) seriesOf(t *wire.Task) exclude.Job {
	job := exclude.Job{User: t.Spec.By, Name: t.Spec.Name, Schedule: t.Schedule}
	if t.N > 0 {
		parent, _ := m.opt.Ledger().Task(core.TaskID(t.Parent))
		if job.Schedule = parent.GetSchedule(); job.Schedule == "" {
			job.List = core.TaskID(t.Parent)
		}
	} else if t.Schedule == "" && !t.Spec.Named() {
		return exclude.Job{}
	}
	return job
}

// running reports whether a host has a task of a job.
func (h *host) running(job exclude.Job) bool {
	return job != exclude.Job{} && (slices.ContainsFunc(h.runs, func(g *grant) bool { return g.series == job }) ||
		slices.ContainsFunc(h.plans, func(p *plan) bool { return p.series == job }))
}

// avoid decides which members a task is kept from now: those that fail its job, and as many of
// those that had it as leave somebody to run it soon.
func (m *Machine) avoid(now core.Instant, p *placement) {
	p.passed, p.suspects = nil, nil
	waited := now.Sub(p.since)
	if !p.pinned() && m.failures.Failing(p.series) {
		var able []core.NodeID
		for _, h := range m.filter(func(h *host) bool { return h.usable() && p.unfit(h) == "" }) {
			able = append(able, h.id)
		}
		p.suspects = m.failures.Suspects(now, p.series, able, func(id core.NodeID) bool { return m.byID[id].running(p.series) })
		for i, s := range p.suspects {
			if s.Trial && (len(p.tried) == 0 || waited >= exclude.MaxWait) { // a retry may be the task's last
				p.suspects[i].Excluded = false
			}
		}
	}
	soon := func(h *host) bool {
		switch {
		case !h.usable() || p.objection(h) != "":
			return false
		case m.fits(p, h):
			return true
		case p.unstarted:
			return waited < elsewhereFor || waited < exclude.MaxWait && (h.running(p.series) || m.failures.Works(p.series, h.id))
		}
		return m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer))+waited.Seconds() <= elsewhereFor.Seconds()
	}
	for p.passed = p.tried; len(p.passed) > 0 && !slices.ContainsFunc(m.hosts, soon); {
		p.passed = p.passed[:len(p.passed)-1]
	}
}

// avoids reports whether a member has room for a task that is kept from it.
func (m *Machine) avoids(p *placement) bool {
	return len(p.passed)+len(p.suspects) > 0 && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.fits(p, h) && p.unfit(h) == "" })
}

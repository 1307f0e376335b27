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
	// elsewhereFor is how long a task that has failed waits for a member that has not had it.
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
	if len(t.Spec.Argv) > 0 {
		job.Program = t.Spec.Argv[0]
	}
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

// suspects returns the members that are held back from a task's job.
func (m *Machine) suspects(now core.Instant, p *placement) []exclude.Suspect {
	if !m.failures.Failing(p.series) {
		return nil
	}
	var able []exclude.Member
	for _, h := range m.filter(func(h *host) bool { return h.usable() && !p.shuns(h) && p.unfit(h) == "" }) {
		member := exclude.Member{ID: h.id}
		for _, g := range h.runs {
			if g.series == p.series && g.begun {
				member.Starts = append(member.Starts, g.since)
			}
		}
		if slices.ContainsFunc(h.plans, func(o *plan) bool { return o.series == p.series }) {
			member.Starts = append(member.Starts, now)
		}
		able = append(able, member)
	}
	return m.failures.Suspects(now, p.series, able)
}

// avoid decides which members a task is kept from now: those that flap or fail its job, and as many
// of those that had it as leave another to run it soon.
func (m *Machine) avoid(now core.Instant, p *placement) {
	p.passed, p.suspects, p.steadyAt = nil, nil, 0
	if p.pinned() {
		return
	}
	m.shunFlapping(now, p)
	p.suspects = m.suspects(now, p)
	waited := now.Sub(p.since)
	for i, s := range p.suspects { // a retry may be the task's last, and is no trial
		retry := !s.Excused && len(p.tried) > 0 && (!p.unstarted || slices.Contains(p.tried, s.Last.Member))
		p.suspects[i].Paused = s.Paused || retry && waited < exclude.MaxWait
	}
	soon := func(h *host) bool {
		if p.unstarted && waited < exclude.MaxWait {
			return h.usable() && p.unfit(h) == "" && !slices.Contains(p.passed, h.id)
		}
		return h.usable() && p.objection(h) == "" &&
			(m.fits(p, h) || m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer))+waited.Seconds() <= elsewhereFor.Seconds())
	}
	for p.passed = p.tried; len(p.passed) > 0 && !slices.ContainsFunc(m.hosts, soon); {
		p.passed = p.passed[:len(p.passed)-1]
	}
}

// avoids reports whether a member has room for a task that is kept from it.
func (m *Machine) avoids(p *placement) bool {
	return (len(p.passed)+len(p.suspects) > 0 || p.steadyAt != 0) && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.fits(p, h) && p.unfit(h) == "" })
}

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
	// waitPerFailure is how long a retry is kept from a member that is held back, for each failure
	// of another task there. Half of it loses more lines than the tests of sim/balance allow.
	waitPerFailure = time.Minute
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
	return len(s.GetFiles().GetId()) > 0 || len(s.GetInput().GetId()) > 0 || s.GetEnvironment() != nil
}

// seriesOf returns the job for which a task's failures count.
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
	}
	return job
}

// failingMembers returns the members that are failing a task's job.
func (m *Machine) failingMembers(now core.Instant, p *placement) []exclude.FailingMember {
	if !m.failures.HasFailures(p.series) {
		return nil
	}
	var able []exclude.Member
	for _, h := range m.filter(func(h *host) bool { return h.usable() && !p.shuns(h) && p.unfit(h) == "" }) {
		member := exclude.Member{ID: h.id}
		for _, g := range h.runs {
			if g.series == p.series && g.begun {
				member.Runs, member.Start = true, max(member.Start, g.since)
			}
		}
		if slices.ContainsFunc(h.plans, func(o *plan) bool { return o.series == p.series }) {
			member.Runs, member.Start = true, now
		}
		able = append(able, member)
	}
	if len(able) < 2 { // there is nobody to compare it with
		return nil
	}
	return m.failures.Failing(now, p.series, able)
}

// isFailing reports whether a host is failing the job that has a task with the given spec.
func (m *Machine) isFailing(now core.Instant, h *host, job exclude.Job, spec *wire.Spec) bool {
	if h == nil || !m.failures.HasFailures(job) {
		return false
	}
	p := &placement{waiting: waiting{spec: spec, traits: traits{series: job}}}
	p.failing = m.failingMembers(now, p)
	return p.failures(h).Failures > 0
}

// takeTrial takes the last waiting line of a list out of its lane, for a member that is held back.
// Bad lines are often adjacent, so that one says more about the member than the next one would.
// It passes over lines that have failed before or have keys. If all do, it takes the first.
func (m *Machine) takeTrial(l *lane) waiting {
	lines, last := l.tasks.items, 0
	for i, w := range lines {
		if w.n <= lines[last].n || w.parent != l.place.parent || len(w.tried) > 0 || keysOf(w.spec) != "" {
			continue
		}
		if m.isQueued(w) && m.plans[w.id] == nil {
			last = i
		}
	}
	return l.tasks.remove(last)
}

// avoidedMembers returns the members of Spec.Avoid that a task is kept from now. An element waits
// up to exclude.MaxWait for any other member that may run it, and a single task elsewhereFor.
func (m *Machine) avoidedMembers(now core.Instant, p *placement) []uint64 {
	patience := elsewhereFor
	if p.n > 0 {
		patience = exclude.MaxWait
	}
	if len(p.spec.Avoid) == 0 || now.Sub(p.since) >= patience {
		return nil
	}
	isOther := func(h *host) bool {
		return h.usable() && p.unfit(h) == "" && !p.shuns(h) && !slices.Contains(p.spec.Avoid, uint64(h.id))
	}
	if !slices.ContainsFunc(m.hosts, isOther) {
		return nil
	}
	return p.spec.Avoid
}

// retryWait returns how long a retry waits for other members before one that is held back may get
// it, since it may be the task's last. The task's own failures say nothing against the member.
func (p *placement) retryWait(f exclude.FailingMember) time.Duration {
	others := max(0, f.Failures-p.attempts)
	return min(time.Duration(others)*waitPerFailure, exclude.MaxWait)
}

// avoid decides which members a task is kept from now: those that flap or fail its job, those that
// lack room for its files or its memory, and as many of those that had it as leave another to run it soon.
func (m *Machine) avoid(now core.Instant, p *placement) {
	p.forgetAvoided()
	if now < m.fullUntil && p.payload().size > 0 {
		p.disksAt = now
	}
	if p.pinned() {
		return
	}
	m.shunFlapping(now, p)
	p.failing, p.avoided = m.failingMembers(now, p), m.avoidedMembers(now, p)
	waited := now.Sub(p.since)
	for i, f := range p.failing {
		p.failing[i].Paused = f.Paused || f.Held && len(p.tried) > 0 && waited < p.retryWait(f)
	}
	m.shunShort(now, p)
	// A task whose files fit nowhere must try each host before it can fail, whether the host pauses or not.
	fitsNowhere := len(p.tried) > 0 && m.fitsNowhere(now, p)
	soon := func(h *host) bool {
		if p.unstarted && waited < exclude.MaxWait {
			return h.usable() && p.unfit(h) == "" && !slices.Contains(p.passed, h.id)
		}
		why := p.objection(h)
		return h.usable() && (why == "" || why == tooLittleDisk && fitsNowhere) &&
			(m.fits(p, h) || m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer))+waited.Seconds() <= elsewhereFor.Seconds())
	}
	for p.passed = p.tried; len(p.passed) > 0 && !slices.ContainsFunc(m.hosts, soon); {
		p.passed = p.passed[:len(p.passed)-1]
	}
}

// avoids reports whether a member has room for a task that is kept from it.
func (m *Machine) avoids(p *placement) bool {
	return (len(p.passed)+len(p.failing)+len(p.avoided) > 0 || p.steadyAt != 0) && slices.ContainsFunc(m.hosts, func(h *host) bool { return m.fits(p, h) && p.unfit(h) == "" })
}

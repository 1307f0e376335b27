package dispatch

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// relearn is how many ended tasks a new leader learns from.
const relearn = 4096

// learnFinish learns from the result of an open grant.
func (m *Machine) learnFinish(now core.Instant, o *ledger.Outcome) {
	f := o.Command.GetFinish()
	if f == nil || o.Verdict != nil || o.Task == nil {
		return
	}
	g, r := m.grants[core.TaskID(o.Task.Id)], f.Result
	if g == nil || uint64(g.fence) != f.Fence || m.byID[g.node] == nil || g.cancelled || r.Lost || r.Cancelled && !r.Unstarted {
		return
	}
	m.model.Record(now, g.key, m.byID[g.node].speed, r)
	result := exclude.Result{Task: g.task, Member: g.node, Spec: g.spec, Started: g.since}
	if r.Good() {
		m.forgive(g, o.Task)
		m.learnFetchTime(now, g, r)
		m.byID[g.node].noteRoom(g)
	} else {
		result.Failure = ledger.Ending(r)
	}
	if r.Good() || g.spec.On == "" && !g.spec.All && !isAlarm(m.opt.Ledger(), o.Task) {
		m.failures.Record(now, g.series, result)
		m.recallFailing(now, g)
	}
	if !r.Unstarted {
		m.blameStarts(g, o.Task)
	}
}

// forgive clears a member after a success there. One with --on checks a repair, and counts for the
// user's jobs of that name or program; an administrator's counts for all users. The first of a list
// counts for the lists that have ended.
func (m *Machine) forgive(g *grant, t *wire.Task) {
	check := g.spec.On != "" && t.Schedule == ""
	if check || !g.series.List.IsZero() && !m.failures.Succeeded(g.series, g.node) {
		m.failures.Forgive(g.node, func(j exclude.Job) bool {
			same := j.Name == g.spec.Name || len(g.spec.Argv) > 0 && j.Program == g.spec.Argv[0]
			return same && (j.User == g.spec.By || ledger.ByAdmin(g.spec)) && (check || m.hasEnded(j))
		})
	}
}

// hasEnded reports whether a job is a list that has ended.
func (m *Machine) hasEnded(j exclude.Job) bool {
	list, ok := m.opt.Ledger().Task(j.List)
	return !j.List.IsZero() && (!ok || ledger.IsFinal(list.Status))
}

// blameStarts counts a task that has started against the members on which it could not.
func (m *Machine) blameStarts(g *grant, t *wire.Task) {
	for _, a := range t.Attempts {
		if a.Result.GetUnstarted() && core.NodeID(a.Node) != g.node {
			m.failures.Prove(g.series, core.NodeID(a.Node))
		}
	}
}

// learnAgain learns the lengths and speeds from the records in the ledger.
func (m *Machine) learnAgain(now core.Instant) {
	for _, t := range m.opt.Ledger().Recent(relearn) {
		ended := now.Add(-time.Duration(max(0, m.opt.Wall()-t.EndedNanos)))
		for _, a := range t.Attempts {
			if h := m.byID[core.NodeID(a.Node)]; h != nil && a.Outcome == ledger.Ended && a.Result != nil {
				m.model.Record(ended, keyOf(t), h.speed, a.Result)
			}
		}
	}
}

package dispatch

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/estimate"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

const (
	// relearn is how many ended tasks a new leader learns from.
	relearn = 4096
	// reportLosses is from how many losses in a row a task is among the Problems.
	reportLosses = 3
	maxProblems  = 100 // of each kind
)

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
	result := exclude.Result{Task: g.task, Member: g.node, Took: time.Duration(r.EndedNanos - r.StartedNanos)}
	if !r.Good() {
		result.Failure = ledger.Ending(r)
	} else if g.spec.On != "" { // somebody has checked a repair
		m.failures.Withdraw(g.spec.By, g.spec.Name, g.node)
	}
	if r.Good() || g.spec.On == "" && !g.spec.All {
		m.failures.Record(now, g.series, result)
	}
}

// learnAgain learns the lengths and speeds from the records in the ledger.
func (m *Machine) learnAgain(now core.Instant) {
	for _, t := range m.opt.Ledger().Recent(relearn) {
		ended := now.Add(-time.Duration(max(0, m.opt.Wall()-t.EndedNanos)))
		for _, a := range t.Attempts {
			if h := m.byID[core.NodeID(a.Node)]; h != nil && a.Outcome == ledger.Ended && a.Result != nil {
				m.model.Record(ended, estimate.KeyOf(t.Spec), h.speed, a.Result)
			}
		}
	}
}

// Problems returns the members that fail a job that succeeds elsewhere, and the open tasks that are
// lost, or hang at their start, again and again.
func (m *Machine) Problems(now core.Instant) (list []*wire.TaskProblem) {
	l := m.opt.Ledger()
	for _, f := range slices.Backward(m.failures.Findings(now)) {
		h, job, task := m.byID[f.Last.Member], f.Job.Name, f.Last.Task.String()
		if t, ok := l.Task(f.Last.Task); ok {
			task = ledger.Name(t)
		} else if !f.Job.List.IsZero() {
			task = f.Job.List.String()
		}
		if f.Job.Schedule != "" {
			job = "schedule " + f.Job.Schedule
		}
		if h.state == ledger.Up && !h.row.Drained && len(list) < maxProblems {
			list = append(list, &wire.TaskProblem{Kind: "member-fails", Task: task, Node: h.name,
				What: fmt.Sprintf("%s failed %d tasks of %s in a row (%s), while other members succeed", h.name, f.Failures, job, f.Last.Failure)})
		}
	}
	most := len(list) + maxProblems
	for _, t := range slices.Concat(l.OpenGrants(), l.QueuedTasks()) {
		n, last := losses(t, m.opt.Wall())
		if n < reportLosses || len(list) == most {
			continue
		}
		p := &wire.TaskProblem{Kind: "task-lost", Task: ledger.Name(t), Node: core.NodeID(last.Node).String()}
		if h := m.byID[core.NodeID(last.Node)]; h != nil {
			p.Node = h.name
		}
		p.What = fmt.Sprintf("task %s (%s) was lost %d times in a row, last on %s", p.Task, t.Spec.Name, n, p.Node)
		if last.Result.GetUnstarted() {
			p.What = fmt.Sprintf("task %s (%s) cannot start on %s: %s", p.Task, t.Spec.Name, p.Node, last.Result.Error)
		}
		list = append(list, p)
	}
	return list
}

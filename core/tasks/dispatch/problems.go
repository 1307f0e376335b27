package dispatch

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// LongWait is how long a task may be queued before hb asks why.
	LongWait = time.Minute
	// reportLosses is from how many losses in a row a task is among the Problems.
	reportLosses = 3
	maxProblems  = 100 // of each kind
	maxStalled   = 20  // lists, besides those of schedules
)

// HeldBack returns the members that are failing a job.
func (m *Machine) HeldBack(now core.Instant) (list []*wire.TaskProblem) {
	for _, f := range m.chooser.Failures(now, maxProblems) {
		h := m.fleet.Host(f.Last.Member)
		job := f.Job.Name
		name := f.Last.Task.String()
		if t, ok := m.opt.Ledger().Task(f.Last.Task); ok {
			name = ledger.Name(t)
		} else if !f.Job.List.IsZero() {
			name = f.Job.List.String()
		}
		if f.Job.Schedule != "" {
			job = "schedule " + f.Job.Schedule
		}
		verdict := "so hb prefers other members for that job; the tasks may be at fault"
		if f.Proven {
			verdict = "while the command starts on other members"
		}
		what := fmt.Sprintf("%s failed %d tasks of %s in a row (%s), %s", h.Name, f.Failures, job, f.Last.Failure, verdict)
		list = append(list, &wire.TaskProblem{Kind: "member-fails", Task: name, Node: h.Name, Name: f.Job.Name, What: what, Unproven: !f.Proven})
	}
	return list
}

// Stalled returns one element of each list, array or task for all members that has been queued for
// LongWait, unless it merely waits for the slots of its running siblings.
func (m *Machine) Stalled() (elements []string) {
	l, seen, until := m.opt.Ledger(), map[core.TaskID]bool{}, m.opt.Wall()-int64(LongWait)
	for _, t := range l.QueuedTasks() {
		if t.N == 0 || task.ReadyAt(t) > until || seen[core.TaskID(t.Parent)] {
			continue
		}
		if t.Spec.Drains() || ledger.IsCheck(t) || m.gates.IsParked(t) && !m.gates.AwaitsFiles(t) {
			continue
		}
		id := core.TaskID(t.Parent)
		seen[id] = true
		parent, _ := l.Task(id)
		stalled := m.gates.RunningElements(id) == 0 || t.Target != 0 || t.Spec.AttemptKey() != ""
		if stalled && (len(elements) < maxStalled || parent.GetSchedule() != "" && len(elements) < maxProblems) {
			elements = append(elements, ledger.Name(t))
		}
	}
	return elements
}

// Problems returns the members that are HeldBack, and the open tasks that are lost, or hang at their
// start, again and again.
func (m *Machine) Problems(now core.Instant) []*wire.TaskProblem {
	l, list := m.opt.Ledger(), m.HeldBack(now)
	most := len(list) + maxProblems
	for _, t := range slices.Concat(l.OpenGrants(), l.QueuedTasks()) {
		if len(t.Attempts) < reportLosses {
			continue
		}
		n, last := losses(t, m.opt.Wall())
		if n < reportLosses || len(list) == most {
			continue
		}
		p := &wire.TaskProblem{Kind: "task-lost", Task: ledger.Name(t), Node: core.NodeID(last.Node).String()}
		if h := m.fleet.Host(core.NodeID(last.Node)); h != nil {
			p.Node = h.Name
		}
		p.What = fmt.Sprintf("task %s (%s) was lost %d times in a row, last on %s", p.Task, t.Spec.Name, n, p.Node)
		if last.Result.GetUnstarted() {
			p.What = fmt.Sprintf("task %s (%s) cannot start on %s: %s", p.Task, t.Spec.Name, p.Node, last.Result.Error)
		}
		list = append(list, p)
	}
	return list
}

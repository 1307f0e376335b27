package requests

import (
	"slices"

	"hb/core"
)

// maxRemoteReports is from how many waiting reports the questions of other members are dropped, like
// lost frames. The driver limits the local clients.
const maxRemoteReports = 4096

// TaskProblems is the Topic of a wire.Explain without a spec, whose result is a *wire.Explained.
const TaskProblems = "task problems"

// An Asker identifies a request for a report: a member and its ticket or, without a member, a local request.
type Asker struct {
	Member core.NodeID
	Number uint64
}

// A Report is an answer that only informs, and whose cost grows with the cluster or its work. Reports
// take turns, so that a crowd of askers delays a vote or a lease by no more than one of them.
type Report struct {
	Asker    Asker
	Deadline core.Instant // when the asker gives up
	// Topic, unless it is empty, is the same for reports with the same answer. All of them that wait
	// share one result, which nobody may change.
	Topic   string
	Compute func() any
	Deliver func(any)
}

// reports are the reports that wait for their turn.
type reports struct {
	queue  []Report // oldest first
	askers map[Asker]bool
	due    core.Instant // of the next turn, unless the queue is empty
}

// Enqueue lets a report wait for its turn. It ignores the repetition of a report that still waits.
func (t *Table) Enqueue(r Report) {
	waiting := &t.reports
	full := r.Asker.Member != 0 && len(waiting.queue) >= maxRemoteReports
	if full || waiting.askers[r.Asker] {
		return
	}
	if len(waiting.queue) == 0 {
		waiting.due = t.now()
	}
	waiting.askers[r.Asker] = true
	waiting.queue = append(waiting.queue, r)
}

// ReplyInTurn answers a local request with a report.
func (t *Table) ReplyInTurn(id uint64, compute func() any) {
	t.Enqueue(Report{Asker: Asker{Number: id}, Deadline: core.Never, Compute: compute, Deliver: func(v any) { t.Reply(id, v) }})
}

// ServeReport computes the oldest report whose asker still waits. The node calls it once for each
// Tick, and a driver hands over the events that have arrived before it sends the next Tick.
func (t *Table) ServeReport() {
	t.takeReports(t.isAbandoned)
	if len(t.reports.queue) == 0 {
		return
	}
	t.reports.due = t.now() + 1
	first := t.reports.queue[0]
	served := t.takeReports(func(r Report) bool {
		sameTopic := r.Topic != "" && r.Topic == first.Topic
		return sameTopic || r.Asker == first.Asker
	})
	result := first.Compute()
	for _, r := range served {
		r.Deliver(result)
	}
}

func (t *Table) isAbandoned(r Report) bool {
	hungUp := r.Asker.Member == 0 && !t.IsOpen(r.Asker.Number)
	return hungUp || t.now() >= r.Deadline
}

// takeReports removes the waiting reports that match, and returns them.
func (t *Table) takeReports(match func(Report) bool) (taken []Report) {
	t.reports.queue = slices.DeleteFunc(t.reports.queue, func(r Report) bool {
		if !match(r) {
			return false
		}
		delete(t.reports.askers, r.Asker)
		taken = append(taken, r)
		return true
	})
	return taken
}

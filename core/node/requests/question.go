package requests

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// questionRetry is how long an unanswered question waits before it is sent again.
const questionRetry = 300 * time.Millisecond

// A Question is a request that only the leader can answer, because it is about state
// that is not in the log.
type Question struct {
	Client   uint64
	Ticket   uint64         // identifies the answer
	Frame    *wire.Envelope // asks a remote leader
	Local    func() any     // returns the answer if this node leads
	Topic    string         // as in Report
	Deadline core.Instant
	Fallback func() any // returns the answer if none has come by the deadline
}

// question is the waiter of a Question.
type question struct {
	Pending
	q     Question
	table *Table
	view  cluster.View
	out   cluster.Out
	retry core.Instant
	asked []core.NodeID // the leaders to which it was sent
}

// AskLeader puts q to whichever member leads, until it is answered or its deadline passes.
func (t *Table) AskLeader(view cluster.View, out cluster.Out, q Question) {
	t.Wait(&question{Pending: Pending{q.Client}, q: q, table: t, view: view, out: out})
}

// Serve sends the question when that is due.
func (w *question) Serve() core.Instant {
	switch now := w.view.Now(); {
	case now >= w.q.Deadline:
		w.table.Reply(w.ID, w.q.Fallback())
	case now < w.retry:
	case w.view.Leading():
		w.retry = now.Add(questionRetry)
		w.table.Enqueue(Report{Asker: Asker{Number: w.ID}, Deadline: w.q.Deadline, Topic: w.q.Topic, Compute: w.q.Local, Deliver: w.deliver})
	default:
		w.retry = now.Add(questionRetry)
		if leader := w.view.Leader().ID; leader != 0 && leader != w.view.ID() {
			w.asked = append(w.asked, leader)
			w.out.Send(leader, w.q.Frame)
		}
	}
	return core.Earlier(w.retry, w.q.Deadline)
}

// deliver passes on this node's own answer, unless it has lost the lead before the question's turn.
func (w *question) deliver(answer any) {
	if w.view.Leading() {
		w.table.Reply(w.ID, answer)
	}
}

// Answered passes a member's answer to the client of a question. It ignores the
// answer of a member that does not lead, or was not asked.
func (t *Table) Answered(from core.NodeID, ticket uint64, leading bool, answer any) {
	for w := range Waiting[*question](t) {
		if w.q.Ticket == ticket && leading && slices.Contains(w.asked, from) {
			t.Reply(w.ID, answer)
		}
	}
}

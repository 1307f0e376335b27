package work

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// runsLimit is how long a list of tasks waits for the leader to say which run.
	runsLimit = 500 * time.Millisecond
	// runsMost is of how many tasks that is asked at once: of so many the answer, a
	// frame, is 160 kB. A cluster has as many slots only if it is a great one.
	runsMost = 10_000
)

// askRuns answers a client which of some tasks run. That is no entry of the log: the
// runners tell the leader.
func (n *Part) askRuns(client uint64, q GetRuns) {
	ask := &wire.RunsAsk{Id: n.clients.Ticket()}
	for _, task := range q.Tasks[:min(len(q.Tasks), runsMost)] {
		ask.Tasks = append(ask.Tasks, task[:])
	}
	limit := n.view.Deadline(runsLimit)
	if n.view.Leader().ID == 0 {
		limit = n.view.Now() // there is nobody to wait for
	}
	n.clients.AskLeader(n.view, n.out, requests.Question{
		Client: client, Ticket: ask.Id, Deadline: limit,
		Frame:    &wire.Envelope{Body: &wire.Envelope_RunsAsk{RunsAsk: ask}},
		Local:    func() any { return runsView(n.runs(ask)) },
		Fallback: func() any { return RunsView{} },
	})
}

// HandleRunsAsk answers another node.
func (n *Part) HandleRunsAsk(from core.NodeID, q *wire.RunsAsk) {
	n.out.Send(from, &wire.Envelope{Body: &wire.Envelope_Runs{Runs: n.runs(q)}})
}

// runs is what the runners have told this node, if it leads.
func (n *Part) runs(q *wire.RunsAsk) *wire.Runs {
	out := &wire.Runs{Id: q.Id, Leading: n.view.Leading()}
	if !n.view.Leading() {
		return out
	}
	for _, id := range q.Tasks[:min(len(q.Tasks), runsMost)] {
		if len(id) != len(core.TaskID{}) {
			continue
		}
		if f, since, ok := n.dispatcher.Runs(core.TaskID(id)); ok {
			out.Fences, out.SinceNanos = append(out.Fences, uint64(f)), append(out.SinceNanos, since)
		}
	}
	return out
}

// runsView is the answer as clients get it.
func runsView(r *wire.Runs) RunsView {
	v := RunsView{}
	for i, f := range r.Fences {
		v[core.Fence(f)] = at(r.SinceNanos, i)
	}
	return v
}

// at is the element of a list that may be shorter than its sender should have made it.
func at(list []int64, i int) int64 {
	if i < len(list) {
		return list[i]
	}
	return 0
}

// GetRuns is answered by a RunsView: which of these tasks run, as the leader has
// heard. Where nobody says so in time, it is empty.
type GetRuns struct {
	request
	Tasks []core.TaskID
}

// RunsView is the attempts that run, by their tokens, and since when, as Unix time
// in nanoseconds; 0: not known.
type RunsView map[core.Fence]int64

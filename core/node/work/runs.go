package work

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// runsTimeout is how long a GetRuns waits for the leader on a local network.
	runsTimeout = 500 * time.Millisecond
	// maxRuns is how many tasks of a GetRuns are looked up. It limits the answer, which is
	// one frame, to 160 kB. Only a very large cluster has that many slots.
	maxRuns = 10_000
)

// GetRuns asks which of these tasks have a running process. The log does not record that:
// the runners report it to the leader. The answer is a [RunsView], which is empty if no
// leader answers in time.
type GetRuns struct {
	request
	Tasks []core.TaskID
}

// A RunsView maps the fences of running attempts to their start, as Unix time in
// nanoseconds, or to 0 if that is unknown.
type RunsView map[core.Fence]int64

func (p *Part) handleGetRuns(client uint64, q GetRuns) {
	ask := &wire.RunsAsk{Id: p.clients.Ticket()}
	for _, task := range q.Tasks[:min(len(q.Tasks), maxRuns)] {
		ask.Tasks = append(ask.Tasks, task[:])
	}
	deadline := p.view.Deadline(runsTimeout)
	if p.view.Leader().ID == 0 {
		deadline = p.view.Now() // a list of tasks does not wait for an election
	}
	p.clients.AskLeader(p.view, p.out, requests.Question{
		Client: client, Ticket: ask.Id, Deadline: deadline,
		Frame:    &wire.Envelope{Body: &wire.Envelope_RunsAsk{RunsAsk: ask}},
		Local:    func() any { return runsView(p.runs(ask)) },
		Fallback: func() any { return RunsView{} },
	})
}

// HandleRunsAsk answers the GetRuns of another member.
func (p *Part) HandleRunsAsk(from core.NodeID, q *wire.RunsAsk) {
	p.clients.Enqueue(requests.Report{
		Asker: requests.Asker{Member: from, Number: q.Id}, Deadline: p.view.Deadline(runsTimeout),
		Compute: func() any { return p.runs(q) },
		Deliver: func(runs any) { p.out.Send(from, &wire.Envelope{Body: &wire.Envelope_Runs{Runs: runs.(*wire.Runs)}}) },
	})
}

// HandleRuns passes the leader's answer to the client of a GetRuns.
func (p *Part) HandleRuns(from core.NodeID, m *wire.Runs) {
	p.clients.Answered(from, m.Id, m.Leading, runsView(m))
}

// runs returns the running attempts of the tasks in q, or none if this node does not lead.
func (p *Part) runs(q *wire.RunsAsk) *wire.Runs {
	answer := &wire.Runs{Id: q.Id, Leading: p.view.Leading()}
	if !answer.Leading {
		return answer
	}
	for _, id := range q.Tasks[:min(len(q.Tasks), maxRuns)] {
		if len(id) != len(core.TaskID{}) {
			continue
		}
		if f, since, ok := p.dispatcher.Runs(core.TaskID(id)); ok {
			answer.Fences, answer.SinceNanos = append(answer.Fences, uint64(f)), append(answer.SinceNanos, since)
		}
	}
	return answer
}

func runsView(r *wire.Runs) RunsView { return startTimes(r.Fences, r.SinceNanos) }

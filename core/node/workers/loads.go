package workers

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// loadsTimeout is how long a GetLoads waits for the leader on a local network.
const loadsTimeout = 500 * time.Millisecond

// GetLoads asks for the loads of the workers, which only the leader hears. The answer is a
// [Loads], which is empty if no leader answers in time.
type GetLoads struct{ request }

// Loads holds the last load of each worker.
type Loads map[core.NodeID]core.Load

func (p *Part) handleGetLoads(client uint64) {
	ask, deadline := &wire.WorkerLoads{Id: p.clients.Ticket()}, p.view.Deadline(loadsTimeout)
	if p.view.Leader().ID == 0 {
		deadline = p.view.Now()
	}
	p.clients.AskLeader(p.view, p.out, requests.Question{
		Client: client, Ticket: ask.Id, Deadline: deadline,
		Frame:    &wire.Envelope{Body: &wire.Envelope_WorkerLoads{WorkerLoads: ask}},
		Local:    func() any { return loadsOf(p.loads()) },
		Fallback: func() any { return Loads{} },
	})
}

// HandleLoads answers the GetLoads of another member, or takes the leader's answer.
func (p *Part) HandleLoads(from core.NodeID, m *wire.WorkerLoads) {
	if m.Reply {
		p.clients.Answered(from, m.Id, true, loadsOf(m.Loads))
	} else if p.view.Leading() {
		p.out.Answer(from, &wire.Envelope{Body: &wire.Envelope_WorkerLoads{WorkerLoads: &wire.WorkerLoads{Id: m.Id, Reply: true, Loads: p.loads()}}})
	}
}

func (p *Part) loads() (list []*wire.WorkerLoad) {
	for _, m := range p.view.Ledger().Directory().Workers() {
		if s := p.sessions[core.NodeID(m.Row.Id)]; s != nil && p.isUp(s) {
			list = append(list, wire.NewWorkerLoad(s.id, s.load))
		}
	}
	return list
}

func loadsOf(list []*wire.WorkerLoad) Loads {
	loads := Loads{}
	for _, l := range list {
		loads[core.NodeID(l.Node)] = l.Load()
	}
	return loads
}

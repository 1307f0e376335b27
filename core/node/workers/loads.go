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
		return
	}
	p.clients.Enqueue(requests.Report{
		Asker: requests.Asker{Member: from, Number: m.Id}, Deadline: p.view.Deadline(loadsTimeout), Topic: "loads of workers",
		Compute: func() any { return p.loads() },
		Deliver: func(loads any) {
			if p.view.Leading() {
				answer := &wire.WorkerLoads{Id: m.Id, Reply: true, Loads: loads.([]*wire.WorkerLoad)}
				p.out.Answer(from, &wire.Envelope{Body: &wire.Envelope_WorkerLoads{WorkerLoads: answer}})
			}
		},
	})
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

package tasks

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// explainTimeout is how long an Explain waits for the leader on a local network.
const explainTimeout = 2 * time.Second

// Explain asks where the leader would place a task now, or why the task waits. Its answer
// is a *wire.Explained.
type Explain struct {
	request
	Spec *wire.Spec  // nil asks for the problems of all tasks
	Task core.TaskID // zero if the task has not been submitted
}

// handleExplain refuses a new task as a submit would, and otherwise asks the leader.
func (p *Part) handleExplain(id uint64, q Explain) {
	if !q.Task.IsZero() || q.Spec == nil {
		p.askDispatcher(id, q)
		return
	}
	p.ifRunnable(id, q.Spec, func(*wire.Spec) {
		p.ifSatisfiable(id, q.Spec, func() { p.askDispatcher(id, q) })
	})
}

// askDispatcher puts q to the leader's dispatcher.
func (p *Part) askDispatcher(client uint64, q Explain) {
	ask := &wire.Explain{Id: p.clients.Ticket(), Spec: p.withoutUnusedRequired(q.Spec)}
	if !q.Task.IsZero() {
		ask.Task = q.Task[:]
	}
	topic := ""
	if q.Spec == nil {
		topic = requests.TaskProblems
	}
	p.clients.AskLeader(p.view, p.out, requests.Question{
		Client: client, Ticket: ask.Id, Topic: topic, Deadline: p.view.Deadline(explainTimeout),
		Frame:    &wire.Envelope{Body: &wire.Envelope_Explain{Explain: ask}},
		Local:    func() any { return p.host.Explain(ask) },
		Fallback: func() any { return p.commit.NoQuorum() },
	})
}

// ifSatisfiable refuses a task whose dependencies can never be fulfilled, and otherwise calls
// then. A Submit leaves this check to the ledger, because it may repeat an accepted one.
func (p *Part) ifSatisfiable(id uint64, spec *wire.Spec, then func()) {
	if p.view.Ledger().InVain(spec) == nil {
		then()
		return
	}
	p.commit.ReadFor(id, func() {
		c := &wire.Submit{Task: make([]byte, len(core.TaskID{})), Spec: spec}
		check := func(*wire.Task) {
			if f := p.view.Ledger().InVain(spec, c.Met...).Fault(); f != nil {
				p.clients.Reply(id, f)
				return
			}
			then()
		}
		if p.view.Ledger().HasArchived() {
			p.addHistory(id, c, check)
			return
		}
		check(nil)
	})
}

package tasks

import (
	"time"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// explainLimit is how long a question about a choice may stay open.
const explainLimit = 2 * time.Second

// explain answers a client, now or when the leader has: only its dispatcher knows.
func (n *Part) explain(client uint64, q Explain) {
	ask := &wire.Explain{Id: n.clients.Ticket(), Spec: q.Spec}
	if !q.Task.IsZero() {
		ask.Task = q.Task[:]
	}
	n.clients.AskLeader(n.view, n.out, requests.Question{
		Client: client, Ticket: ask.Id, Deadline: n.view.Deadline(explainLimit),
		Frame:    &wire.Envelope{Body: &wire.Envelope_Explain{Explain: ask}},
		Local:    func() any { return n.host.Explain(ask) },
		Fallback: func() any { return n.commit.NoQuorum() },
	})
}

// Explain is answered by a *wire.Explained: how the leader would place
// the task now, and of a Task that waits (zero: none), why.
type Explain struct {
	request
	Spec *wire.Spec
	Task core.TaskID
}

// notInVain goes on unless a task would wait in vain for others. A submit is judged by the log
// alone, for it may be a repeated one; this is for whoever only asks.
func (n *Part) notInVain(id uint64, spec *wire.Spec, then func()) {
	if n.view.Ledger().InVain(spec) == nil {
		then()
		return
	}
	n.commit.ReadFor(id, func() {
		c := &wire.Submit{Task: make([]byte, len(core.TaskID{})), Spec: spec}
		judge := func(*wire.Task) {
			if f := n.view.Ledger().InVain(spec, c.Met...).Fault(); f != nil {
				n.clients.Reply(id, f)
				return
			}
			then()
		}
		if n.view.Ledger().HasArchived() {
			n.vouch(id, c, judge)
			return
		}
		judge(nil)
	})
}

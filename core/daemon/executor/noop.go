package executor

import (
	"time"

	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/wire"
)

// noopRunner replaces the runner process in benchmarks. Every attempt succeeds at once, without a
// process.
type noopRunner struct{ answers *service.Mailbox[node.Event] }

func (n *noopRunner) start(fence uint64) {
	at := time.Now().UnixNano()
	n.answers.Put(ended(fence, &wire.Result{StartedNanos: at, EndedNanos: at}))
}

func (n *noopRunner) order(f node.RunnerOrder) {
	switch o := f.Body.(type) {
	case *wire.ToRunner_Adopt:
		for _, a := range o.Adopt.Attempts {
			n.answer(&wire.FromRunner_Gone{Gone: a.GetFence()})
		}
	case *wire.ToRunner_Read:
		n.answer(&wire.FromRunner_Output{Output: &wire.RunnerOutput{Ticket: o.Read.Ticket, Eof: true}})
	case *wire.ToRunner_Disown:
		n.answer(&wire.FromRunner_Gone{Gone: o.Disown})
	}
}

func (n *noopRunner) answer(a wire.RunnerAnswer) { n.answers.Put(node.RunnerAnswer{Body: a}) }

// run passes the answers to the loop, which could deadlock if it queued them itself.
func (n *noopRunner) run(tell func(node.Event) bool) {
	for {
		events, ok := n.answers.Take(nil)
		if !ok {
			return
		}
		for _, ev := range events {
			tell(ev)
		}
	}
}

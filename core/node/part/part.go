// Package part defines what the parts of a node have in common.
//
// A part is a package below core/node that owns one feature, such as keys or locks.
// Every part follows these rules:
//
//  1. It imports cluster, requests, commit, this package and lower floors, but neither
//     core/node nor another part.
//  2. Its fields are private. The node tells it what has happened, and it sets its own
//     timers.
//  3. What it needs beyond an [Env] it declares as its own Host interface, of at most
//     12 methods.
//  4. It declares its requests and answers beside their handlers, and has one method
//     Handle(id, request).
//  5. It has those of these methods that it needs: Applied for each applied command,
//     LedgerReplaced after a snapshot, Led and Deposed when this node's leadership
//     begins and ends, Advance to do what is due, and Next to say when that is.
//  6. Calls are synchronous, and their effects join the node's list at once.
//  7. It asks the view for the ledger at each use.
//
// There is no registry of parts. The order in which the node calls them is behaviour,
// so it is written out in core/node.
package part

import (
	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
)

// Env is what the node gives to every part.
type Env struct {
	View    cluster.View
	Out     cluster.Out
	Clients *requests.Table
	Commit  *commit.Pipeline
}

// A Stepper drives a state machine with events of type E and effects of type F. Performing
// an effect may cause another event for the same machine. The Stepper queues it, so that
// the effects of two steps never interleave.
type Stepper[E, F any] struct {
	step    func(core.Instant, E) []F
	perform func(F)
	queue   []E
	busy    bool
}

// NewStepper returns a Stepper that calls perform for each effect of step.
func NewStepper[E, F any](step func(core.Instant, E) []F, perform func(F)) Stepper[E, F] {
	return Stepper[E, F]{step: step, perform: perform}
}

// Do steps the machine with ev and with the events that follow from it. Called from
// perform, it only queues ev.
func (s *Stepper[E, F]) Do(now core.Instant, ev E) {
	s.queue = append(s.queue, ev)
	if s.busy {
		return
	}
	s.busy = true
	for i := 0; i < len(s.queue); i++ { // perform may append
		for _, f := range s.step(now, s.queue[i]) {
			s.perform(f)
		}
	}
	clear(s.queue)
	s.queue = s.queue[:0]
	s.busy = false
}

// Package locks connects the clients of locks to the lock machine and the log.
package locks

import (
	"bytes"
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/locks/lock"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// AskLease asks the leader, which may be this node, to renew leases.
	AskLease(*wire.LeaseAsk)
}

// A Part serves the locks of a node's clients and, on the leader, everybody's leases.
type Part struct {
	view    cluster.View
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	machine *lock.Machine
	stepper part.Stepper[lock.Event, lock.Effect]
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	n := &Part{view: env.View, clients: env.Clients, commit: env.Commit, host: host}
	n.machine = lock.New(lock.Options{Self: env.View.ID(), Ledger: env.View.Ledger})
	n.stepper = part.NewStepper(n.machine.Step, n.carryLock)
	return n
}

func (n *Part) step(ev lock.Event) { n.stepper.Do(n.view.Now(), ev) }

// EntryApplied follows the outcomes of one entry.
func (n *Part) EntryApplied(outcomes []ledger.Outcome) {
	for i := range outcomes {
		if outcomes[i].Locked {
			n.step(lock.Changed{})
			return
		}
	}
}

// LedgerReplaced has all locks read from the ledger again.
func (n *Part) LedgerReplaced() { n.step(lock.Changed{}) }

// Led has this node time everybody's leases.
func (n *Part) Led() { n.step(lock.Led{}) }

// Deposed ends that.
func (n *Part) Deposed() { n.step(lock.Deposed{}) }

// Advance renews and ends the leases that are due.
func (n *Part) Advance() {
	if n.view.Now() >= n.machine.Next() {
		n.step(lock.Tick{})
	}
}

// Next returns when Advance must be called.
func (n *Part) Next() core.Instant { return n.machine.Next() }

// RenewLeases renews those sessions of a member that the ledger still has, and returns them
// with their fencing tokens. The caller has confirmed, after the question, that it leads.
func (n *Part) RenewLeases(from core.NodeID, ask *wire.LeaseAsk) (sessions [][]byte, fences []uint64) {
	for _, id := range ask.Locks {
		if n.machine.Renew(n.view.Now(), from, id) {
			_, x, _ := n.view.Ledger().Lock(lock.Session(id))
			sessions, fences = append(sessions, id), append(fences, x.Fence)
			if slices.ContainsFunc(ask.Ready, func(ready []byte) bool { return bytes.Equal(ready, id) }) {
				n.machine.ReportReady(n.view.Now(), id)
			}
		}
	}
	return sessions, fences
}

// HandleLeaseGiven takes the leader's answer to AskLease.
func (n *Part) HandleLeaseGiven(given *wire.LeaseGiven) {
	n.step(lock.Leased{ID: given.Id, Sessions: given.Locks, Fences: given.LockFences})
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forLocks()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forLocks() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Hold:
		n.holdLock(id, q)
	case Renew:
		n.renewLock(id, q)
	case Move:
		n.moveLock(id, q)
	case End:
		n.endLock(id, q)
	case List:
		n.clients.Reply(id, ListView{Locks: n.view.Ledger().Locks()})
	default:
		panic(fmt.Sprintf("locks: no handler for %T", q))
	}
}

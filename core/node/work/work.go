// Package work places tasks on members, and runs those of this node.
package work

import (
	"fmt"
	"math/rand/v2"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// Perform passes a runner.Journal, runner.Order or runner.Fetch to the driver.
	Perform(runner.Effect)
	// AskLease asks the leader, which may be this node, to renew leases.
	AskLease(*wire.LeaseAsk)
	// ReportLoad sends this machine's load to the leader, which may be this node.
	ReportLoad(core.Load)
	// Started reports whether a member has started a task in time.
	Started(dispatch.Start)
	// Obstacle returns why this node cannot start tasks now, or "".
	Obstacle() string
	// Leaving reports whether this node is leaving its cluster.
	Leaving() bool
	// Stopping reports whether this node is shutting down.
	Stopping() bool
	// TurnWaits returns why a rolling run gives no member its turn now, or "".
	TurnWaits(run core.TaskID) string
}

// Options configures the part.
type Options struct {
	// Slots is how many tasks run here at once.
	Slots int
	// Boot is the kernel's boot ID.
	Boot string
	// Journal is the runner's journal as the disk has it.
	Journal []*wire.Record
	// JournalSince is the first start of this node whose grants the journal surely has.
	JournalSince core.Instance
	// Rand is the dispatcher's source of randomness.
	Rand *rand.Rand
}

// A Part drives a node's dispatcher and runner.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	dispatcher *dispatch.Machine
	dispatches part.Stepper[dispatch.Event, dispatch.Effect]
	finishing  map[core.Fence]bool // attempts whose result this leader has proposed

	runner   *runner.Machine
	runners  part.Stepper[runner.Event, runner.Effect]
	offering offering

	slots        int
	sample, load core.Load // as measured, and as last reported
	loadSent     core.Instant
	history      history
}

// New returns the part.
func New(env part.Env, host Host, o Options) *Part {
	self := env.View.Self()
	n := &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, finishing: map[core.Fence]bool{},
		slots: o.Slots, load: core.Load{Slots: uint16(o.Slots)}, loadSent: -core.Instant(loadIdle),
	}
	n.dispatcher = dispatch.New(dispatch.Options{
		Self: self.ID, Ledger: env.View.Ledger, Rand: o.Rand, Wall: env.View.ClusterWall,
		Finishing: func(f core.Fence) bool { return n.finishing[f] },
	})
	n.runner = runner.New(runner.Options{
		Boot: o.Boot, Node: self.ID, Instance: self.Instance, Slots: o.Slots, Has: self.Offer.GetHas(), Doubtful: o.JournalSince,
	}, o.Journal)
	n.dispatches = part.NewStepper(n.dispatcher.Step, n.carryDispatch)
	n.runners = part.NewStepper(n.runner.Step, n.carryRunner)
	return n
}

// StepDispatcher passes an event to the dispatcher.
func (n *Part) StepDispatcher(ev dispatch.Event) { n.dispatches.Do(n.view.Now(), ev) }

// StepRunner passes an event to the runner.
func (n *Part) StepRunner(ev runner.Event) { n.runners.Do(n.view.Now(), ev) }

// EntryApplied shows the outcomes of one entry to the dispatcher.
func (n *Part) EntryApplied(outcomes []ledger.Outcome) {
	n.StepDispatcher(dispatch.Applied{Outcomes: outcomes})
}

// Led has this node place tasks.
func (n *Part) Led() { n.StepDispatcher(dispatch.Led{}) }

// Deposed ends that.
func (n *Part) Deposed() { n.StepDispatcher(dispatch.Deposed{}) }

// Resend repeats what a new leader must know of the tasks and the load here.
func (n *Part) Resend() {
	n.StepRunner(runner.NewLeader{})
	n.reportLoad(true)
}

// AdvanceDispatcher ticks the dispatcher if that is due.
func (n *Part) AdvanceDispatcher() {
	if n.view.Now() >= n.dispatcher.Next() {
		n.StepDispatcher(dispatch.Tick{})
	}
}

// AdvanceRunner ticks the runner if that is due.
func (n *Part) AdvanceRunner() {
	if n.view.Now() >= n.runner.Next() {
		n.StepRunner(runner.Tick{})
	}
}

// AdvanceLoad reports and records the load if that is due.
func (n *Part) AdvanceLoad() {
	n.reportLoad(false)
	n.remember()
}

// Next returns when the four Advance methods must be called.
func (n *Part) Next() core.Instant {
	return min(n.dispatcher.Next(), n.runner.Next(), n.nextOffer(), n.loadSent.Add(loadIdle))
}

// Busy reports whether attempts run here whose end a shutdown can wait for.
func (n *Part) Busy() bool { return n.runner.Busy() }

// HasAttempts reports whether the runner holds any grant.
func (n *Part) HasAttempts() bool { return len(n.runner.Fences()) > 0 }

// Load returns this machine's load as it was last reported.
func (n *Part) Load() core.Load { return n.load }

// ReportLoad reports this machine's load at once.
func (n *Part) ReportLoad() { n.reportLoad(true) }

// HeardLoad takes the load report of a member, which may be this node.
func (n *Part) HeardLoad(id core.NodeID, load core.Load) {
	n.history.heard(id, load)
	n.StepDispatcher(dispatch.Heard{Node: id, Load: load, Known: true})
}

// RenewLeases renews those of a member's attempts whose grants are open, and returns their
// fences. The caller has confirmed, after the question, that it leads.
func (n *Part) RenewLeases(from core.NodeID, ask *wire.LeaseAsk) (fences []uint64) {
	for _, f := range ask.Fences {
		if n.dispatcher.Renew(n.view.Now(), from, core.Fence(f)) {
			fences = append(fences, f)
		}
	}
	return fences
}

// HandleLeaseGiven takes the leader's answer to AskLease.
func (n *Part) HandleLeaseGiven(given *wire.LeaseGiven) {
	n.StepRunner(runner.Leased{ID: given.Id, Fences: fencesOf(given.Fences)})
}

// HandleRuns takes the leader's answer to a GetRuns.
func (n *Part) HandleRuns(m *wire.Runs) { n.clients.Answered(m.Id, m.Leading, runsView(m)) }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forWork()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forWork() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case GetLoad:
		n.clients.Reply(id, n.loadView())
	case GetRuns:
		n.askRuns(id, q)
	default:
		panic(fmt.Sprintf("work: no handler for %T", q))
	}
}

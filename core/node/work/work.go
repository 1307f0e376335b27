package work

import (
	"fmt"
	"math/rand/v2"

	"hb/core"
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
	// Perform passes an effect of the runner to the driver.
	Perform(runner.Effect)
	// AskLease asks the leader, which may be this node, to renew leases.
	AskLease(*wire.LeaseAsk)
	// ReportLoad sends this machine's load to the leader, which may be this node.
	ReportLoad(core.Load)
	// Started records whether a member has started a task in time.
	Started(dispatch.Start)
	// Obstacle returns why this node cannot start tasks now, or "".
	Obstacle() string
	// Warnings returns the warnings that machines have reported to this leader.
	Warnings() []*wire.SharedWarning
	// Leaving reports whether this node is leaving its cluster.
	Leaving() bool
	// Stopping reports whether this node is shutting down.
	Stopping() bool
	// TurnWaitReason returns why a rolling run gives no member its turn now, or "".
	TurnWaitReason(run core.TaskID) string
}

// Options configures the part.
type Options struct {
	// Slots is how many tasks run here at once.
	Slots int
	// Slice is as in dispatch.Options.
	Slice int
	// Boot is the kernel's boot ID.
	Boot string
	// Journal is the runner's journal as it was read from the disk.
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

	*Agent

	dispatcher        *dispatch.Machine
	dispatcherStepper part.Stepper[dispatch.Event, dispatch.Effect]
	finishing         map[core.Fence]bool // attempts with an open proposal of their result
	isPlacing         bool                // from Led until Deposed
	// early holds the last report that each runner has sent between this node's election and Led.
	// Led passes them to the dispatcher, because an idle runner does not repeat its report.
	early map[core.NodeID]dispatch.Held

	orders  orders
	offer   offerState
	load    loadState
	history loadHistory
}

// New returns a Part whose runner continues from o.Journal.
func New(env part.Env, host Host, o Options) *Part {
	self := env.View.Self()
	p := &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host,
		finishing: map[core.Fence]bool{},
		early:     map[core.NodeID]dispatch.Held{},
		load:      loadState{slots: o.Slots, reported: core.Load{Slots: uint16(o.Slots)}, reportedAt: -core.Instant(cluster.LoadInterval)},
		history:   loadHistory{peak: map[core.NodeID]uint16{}},
	}
	p.dispatcher = dispatch.New(dispatch.Options{
		Self: self.ID, Ledger: env.View.Ledger, Rand: o.Rand, Wall: env.View.ClusterWall, Overload: env.View.Overload,
		Slice: o.Slice, LogLag: env.Commit.Lag, CountFrom: env.View.CountFrom, Restarted: p.restarted, Finishing: func(f core.Fence) bool { return p.finishing[f] },
	})
	p.Agent = NewAgent(agentHost{p}, host.Perform, runner.New(runner.Options{
		Boot: o.Boot, Node: self.ID, Instance: self.Instance, Slots: o.Slots, Has: self.Offer.GetHas(), Doubtful: o.JournalSince,
		Overload: env.View.Overload, Tickets: env.Clients.Tickets(),
	}, o.Journal))
	p.dispatcherStepper = part.NewStepper(p.dispatcher.Step, p.performDispatcher)
	return p
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forWork()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forWork() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case GetLoad:
		p.clients.Reply(id, p.history.view())
	case GetRuns:
		p.handleGetRuns(id, q)
	default:
		panic(fmt.Sprintf("work: no handler for %T", q))
	}
}

// Resend repeats what a new leader must know of this node's attempts and load.
func (p *Part) Resend() {
	clear(p.early) // they are from an earlier term
	p.StepRunner(runner.NewLeader{})
	p.ReportLoad()
}

// Reconfigured adopts a new number of slots and the offer that the view now has. The next
// AdvanceOffer proposes a changed offer without waiting for offerRetry.
func (p *Part) Reconfigured(slots int) {
	p.load.slots, p.offer.retry = max(1, slots), p.view.Now()
	p.StepRunner(runner.Resized{Slots: p.load.slots, Has: p.view.Self().Offer.GetHas()})
	p.ReportLoad()
}

// Next returns when AdvanceDispatcher, AdvanceRunner, AdvanceOffer and AdvanceLoad must
// be called.
func (p *Part) Next() core.Instant {
	return min(p.dispatcher.Next(), p.runner.Next(), p.nextOffer(), p.load.reportedAt.Add(cluster.LoadInterval))
}

func fencesToWire(fences []core.Fence) []uint64 {
	raw := make([]uint64, len(fences))
	for i, f := range fences {
		raw[i] = uint64(f)
	}
	return raw
}

func fencesFromWire(raw []uint64) []core.Fence {
	fences := make([]core.Fence, len(raw))
	for i, f := range raw {
		fences[i] = core.Fence(f)
	}
	return fences
}

// startTimes pairs the parallel lists of a frame. A fence whose time the sender has left
// out gets 0, which means unknown.
func startTimes(fences []uint64, nanos []int64) map[core.Fence]int64 {
	times := make(map[core.Fence]int64, len(fences))
	for i, f := range fences {
		var t int64
		if i < len(nanos) {
			t = nanos[i]
		}
		times[core.Fence(f)] = t
	}
	return times
}

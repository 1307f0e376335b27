// Package commit brings commands into the replicated log and confirms linearizable
// reads, wherever the leader is.
//
// A command is either a request or a verdict. Any leader may commit a request ([Pipeline.Propose]).
// It is sent to the leader, and sent again after a while or a change of leader unless it is a
// note, which the ledger cannot recognize as a repeat. A verdict is what a leader has found out
// itself ([Pipeline.Decide]), and ends with that leader's term. The leader screens
// commands and gathers them in a batch while its disk is busy. A read uses Raft's read
// index (Ongaro 2014, section 6.4); reads that wait at the same time share one round.
//
// Invariants:
//   - The callback of a proposal or read runs at most once, and within a time limit
//     unless its client has gone away. A verdict that is in the log waits as long as its term lasts (lag.go).
//   - A proposal fails with "nothing was written" only if no leader can have it.
//   - A copy of a request that another has overtaken takes effect only if its sender
//     still waits for it (late.go).
//   - A read is confirmed only by a round that began after it, and only if the leader has
//     this node's history.
//
// A callback may run before the call that registered it returns, and may itself propose
// or read. A caller must therefore update its own state before it calls.
package commit

import (
	"cmp"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/node/cluster"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Host is what a Pipeline needs of its node.
type Host interface {
	// StepLog passes an event to the replicated log.
	StepLog(replog.Event)
	// MayPropose reports whether another member has the right to propose a command.
	MayPropose(from core.NodeID, c *wire.Command) bool
	// LeaderOnly reports whether a command can only be a verdict. Propose refuses those.
	LeaderOnly(*wire.Command) bool
	// Screen is the leader's check of a proposal. It must lead to Enqueue, Reject or Redirect.
	Screen(*wire.Command)
	// WithGrants returns the commands of an entry, each submit followed by its grant if
	// the task can start at once.
	WithGrants([]*wire.Command) []*wire.Command
	// Raise returns the commands of an entry that lifts the ledger to the oldest level that
	// this program supports.
	Raise() []*wire.Command
	// Dropped reports commands that the log did not take.
	Dropped([]*wire.Command)
	// SeeksRelay reports whether this node has just lost its link to a living leader,
	// and may soon reach it through a relay.
	SeeksRelay() bool
	// Diverged stops the node, because the leader's history differs at index or before.
	Diverged(leader core.NodeID, index uint64)
	// NoQuorum returns an error that explains why no quorum answers.
	NoQuorum() *core.Fault
}

// A Pipeline holds a node's open proposals and reads.
type Pipeline struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	host    Host

	proposals    proposals
	batch        batch
	pending      pending
	offers       []offer      // that are not applied yet, oldest first
	raiseAgain   core.Instant // when offerRaise may repeat its entry
	serials      serials
	held         held
	results      results
	reads        reads
	verification verification
}

// Limits bound what a Pipeline remembers. Zero values take the defaults.
type Limits struct {
	Results int // of requests; keepResults
	Held    int // commands that await their confirmation; maxHeld
}

// New returns an empty Pipeline.
func New(view cluster.View, out cluster.Out, clients *requests.Table, host Host, limits Limits) *Pipeline {
	return &Pipeline{
		view: view, out: out, clients: clients, host: host,
		proposals: proposals{open: map[uint64]*proposal{}, due: core.Never},
		serials:   serials{},
		held:      held{limit: cmp.Or(limits.Held, maxHeld)},
		results:   results{limit: cmp.Or(limits.Results, keepResults)},
		reads:     reads{remote: map[uint64]remoteRead{}},
	}
}

// Advance completes, repeats or gives up the reads and proposals that are due.
func (p *Pipeline) Advance() {
	p.advanceReads()
	p.advanceProposals()
	p.held.expire(p.view.Now())
}

// Next returns when Advance and Flush must be called.
func (p *Pipeline) Next() core.Instant {
	return min(p.nextRead(), p.proposals.due, cmp.Or(p.batch.due, core.Never))
}

// Resend repeats what a new leader lacks, or what was lost on the way to the leader.
func (p *Pipeline) Resend() {
	for _, pr := range p.proposals.order {
		if p.proposals.open[pr.command.Id] != nil && (pr.sent == 0 || pr.repeatable) {
			p.send(pr)
		}
	}
	if p.reads.ticket != 0 {
		p.askRound()
	}
}

// Deposed tells the proposers of the batch to ask the next leader, and fails the open verdicts.
func (p *Pipeline) Deposed() {
	p.withdrawVerdicts()
	p.returnBatch()
	p.offers = nil
	p.raiseAgain = 0
	clear(p.serials)
	p.held = held{limit: p.held.limit}
	clear(p.reads.remote)
}

// NeedsLog reports whether anything waits for this node to apply more of the log.
func (p *Pipeline) NeedsLog() bool { return len(p.proposals.order) > 0 || len(p.reads.lagging) > 0 }

// Pending returns the numbers of open proposals and reads.
func (p *Pipeline) Pending() (proposals, reads int) {
	return len(p.proposals.open), len(p.reads.waiting) + len(p.reads.asked) + len(p.reads.lagging)
}

// NoQuorum returns the error for a request that no quorum has answered.
func (p *Pipeline) NoQuorum() *core.Fault { return p.host.NoQuorum() }

// NothingWritten returns the error for a change that was never sent to a leader.
func (p *Pipeline) NothingWritten() *core.Fault {
	f := p.NoQuorum()
	f.Message = "nothing was written: " + f.Message
	return f
}

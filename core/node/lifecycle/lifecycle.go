// Package lifecycle lets a node stop or leave in order, drains members, and transfers
// leadership.
//
// A node that stops (Shutdown) remains a member. It hands over leadership, ends its tasks
// unless it restarts, and commits a goodbye: an entry that marks it down, so that no member
// waits for it. A node that leaves ([Leave]) ends its membership. It waits for its tasks,
// gives up its vote and its leadership, commits that it has left, announces that by gossip,
// and sets its data directory aside.
//
// The other requests are [Drain], [TransferLeader] and [ResumeCluster]. Without a request,
// a leader steps aside if it is drained or its clock is wrong.
//
// The state is the progress of a shutdown and of a leave, and the time of the next attempt
// to step aside. The part polls the view and the Host for what it waits for.
//
// Invariants:
//   - A shutdown ends by its deadline, whatever the other members do.
//   - A stopping leader proposes its goodbye only after it has handed over.
//   - The last voter cannot leave unless another member could replace it.
//   - A leaving node gives up its vote before it proposes that it has left.
//   - Until that proposal, a leave acts only after a quorum has answered, and is undone if
//     its client goes away. After it, the leave completes without the client.
//   - A repeated drain does not cancel an eviction.
//   - Successor never returns a voter that is drained or unresponsive, or whose clock is
//     known to be wrong.
package lifecycle

import (
	"fmt"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
)

// Host is what the part needs of its node.
type Host interface {
	// HandOver transfers leadership to a voter, or to any if to is 0. A node that does
	// not lead ignores it.
	HandOver(to core.RaftID)

	// StopTasks ends this node's tasks or, for a restart, leaves them to the runner process.
	StopTasks(restart bool)
	// TasksBusy reports whether attempts run here whose end a shutdown can wait for.
	TasksBusy() bool
	// TasksUnsynced reports whether the disk still lacks a record that the next start needs to adopt an attempt.
	TasksUnsynced() bool
	// NeededUntil returns the earliest time at which this node may leave, as far as its
	// tasks and their readers are concerned. It is core.Never while the node holds a grant.
	NeededUntil() core.Instant
	// ResultsRead postpones that time, because a client is reading results.
	ResultsRead()
	// HoldsOnly reports whether this attempt is the only one here that has not ended.
	HoldsOnly(core.Fence) bool
	// ReportLoad tells the leader at once whether this node takes tasks.
	ReportLoad()

	// AnnounceLeave tells the other members by gossip that this one has left. The node
	// calls LeaveAnnounced when the news has spread.
	AnnounceLeave()
	// SetAside moves the contents of the data directory out of the way.
	SetAside()
	// Stop ends the node in order.
	Stop()
	// Stopped reports whether the node has ended, for any reason.
	Stopped() bool
}

// A Part holds the progress of a node's shutdown or leave.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	stopping        bool
	restart         bool         // the node will be back, and its tasks keep running
	stopDeadline    core.Instant // when to stop at the latest
	goodbyeSent     core.Instant // when the goodbye was last proposed, or 0
	goodbyeInFlight bool

	leaving        *departure // nil unless the node is leaving
	leaveAnnounced bool

	stepAsideDue core.Instant // when a leader that should not lead may next hand over
}

// New returns a Part that is neither stopping nor leaving.
func New(env part.Env, host Host) *Part {
	return &Part{view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host}
}

// Advance takes the next steps of a leave or a shutdown.
func (p *Part) Advance() {
	if p.leaving != nil {
		p.advanceLeave()
	}
	if p.stopping && !p.host.Stopped() {
		p.advanceShutdown()
	}
}

// Next returns when StepAside and Advance must be called.
func (p *Part) Next() core.Instant {
	next := p.nextStepAside()
	if p.stopping {
		next = min(next, p.stopDeadline, p.view.Now().Add(goodbyeRetry))
	}
	if l := p.leaving; l != nil && l.asked != 0 {
		next = core.Earlier(next, l.asked.Add(leaveRetry))
	} else if l != nil && l.phase == leaveDraining {
		next = min(next, p.host.NeededUntil())
	}
	return next
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forLifecycle()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forLifecycle() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case TransferLeader:
		p.transfer(id, q.To)
	case ResumeCluster:
		p.resumeCluster(id)
	case Drain:
		p.drain(id, q)
	case Leave:
		p.leave(id, q)
	case ConfirmLeave:
		p.confirmLeave(id)
	case ResultsRead:
		p.host.ResultsRead()
		p.clients.Reply(id, nil)
	default:
		panic(fmt.Sprintf("lifecycle: no handler for %T", q))
	}
}

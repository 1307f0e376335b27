// Package lifecycle lets a node stop or leave in order, drains members and transfers leadership.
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

	// StopTasks ends the tasks here or, for a restart, leaves them to the runner process.
	StopTasks(restart bool)
	// TasksBusy reports whether attempts run here whose end a shutdown can wait for.
	TasksBusy() bool
	// HasAttempts reports whether this node holds any grant.
	HasAttempts() bool
	// ReportLoad tells the leader at once whether this node takes tasks.
	ReportLoad()

	// AnnounceLeave tells the other members by gossip that this one has left.
	// LeaveAnnounced follows.
	AnnounceLeave()
	// SetAside moves the contents of the data directory out of the way.
	SetAside()
	// Stop ends the node in order.
	Stop()
	// Stopped reports whether the node has ended, for any reason.
	Stopped() bool
}

// A Part is how a node ends: by SIGTERM, which keeps its membership, or by leaving, which does not.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host

	stopping bool
	restart  bool         // it will be back, and its tasks go on
	until    core.Instant // when to stop at the latest
	asked    core.Instant // when it last had the log say that it ends
	telling  bool         // that is on its way

	leaving *leaving // nil: it is not
	left    bool     // gossip has spread that it left

	stepping core.Instant // when a leader that should not lead next asks another to
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	return &Part{view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host}
}

// Led delays the first attempt of a new leader to step aside. The leader before may be the
// only successor and about to stop, and must be able to say goodbye first.
func (n *Part) Led() {
	if !n.stopping {
		n.stepping = n.view.Now().Add(stepAsideEvery)
	}
}

// Stopping reports whether this node is shutting down.
func (n *Part) Stopping() bool { return n.stopping }

// Leaving reports whether this node is leaving its cluster.
func (n *Part) Leaving() bool { return n.leaving != nil }

// LeaveAnnounced notes that gossip has spread the news of AnnounceLeave.
func (n *Part) LeaveAnnounced() { n.left = true }

// ConfirmLeft takes a voter's word that this node is no member. It reports whether the node
// had proposed to leave, in which case that stands for the leader's answer.
func (n *Part) ConfirmLeft() bool {
	if n.leaving == nil || !n.leaving.bound {
		return false
	}
	n.leaving.left = true
	return true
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
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case TransferLeader:
		n.transfer(id, q.To)
	case ResumeCluster:
		n.resumeCluster(id, q)
	case Drain:
		n.drain(id, q)
	case Leave:
		n.leave(id)
	default:
		panic(fmt.Sprintf("lifecycle: no handler for %T", q))
	}
}

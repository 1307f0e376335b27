// Package status tells clients and the operator how the node and its cluster are.
package status

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// Log returns the details of the replicated log.
	Log() Log
	// AskPosition asks a member how far its log is. The answer comes by HandlePosition.
	AskPosition(id core.NodeID, nonce uint64)

	// Health returns healthy, degraded, isolated or no-quorum.
	Health() string
	// HealthReport returns the broken links and impaired members of the cluster.
	HealthReport() *wire.Health
	// BrokenLinks returns this node's broken links.
	BrokenLinks() []*wire.BrokenLink
	// Obstacle returns why this node cannot start tasks now, or "".
	Obstacle() string
	// DiskStalled reports whether the disk has not finished an append for too long.
	DiskStalled() bool

	// Load returns this machine's load.
	Load() core.Load
	// OfferCommitted reports whether the log says what this node runs.
	OfferCommitted() bool
	// Certificate returns when this node's certificate expires, as Unix time in nanoseconds
	// or 0 if it has none, and a message and a hint if it has expired.
	Certificate() (until int64, expired, hint string)
	// Contact returns the round-trip time to a member, or a negative one, and when its last
	// datagram came, if one ever did.
	Contact(member.Row) (rtt time.Duration, last core.Instant, heard bool)
	// Unmet reports whether this node knows a member only from what others say.
	Unmet(core.NodeID) bool
}

// Log is what the part reads of the replicated log beyond cluster.Log; see [replog.Log].
type Log interface {
	FirstIndex() uint64
	LastIndex() uint64
	SnapshotIndex() uint64
	Applied() uint64
	EntryAt(index uint64) *raftpb.Entry
	Settled() bool
	Standings() []replog.Standing
	Doubtful() []core.RaftID
	Void() []core.RaftID
	Witnesses() []core.RaftID
}

// Options configures the part.
type Options struct {
	// Events keeps events from one start to the next. It may be nil.
	Events events.Store
	// Unconfined and Unlimited are shown as the fields of these names in a View.
	Unconfined string
	Unlimited  []string
}

// A Part keeps a node's events and counters.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
	opts    Options

	events     *events.Journal
	headlines  headlines
	counted    counted
	saidPlight string
}

// New returns the part.
func New(env part.Env, host Host, o Options) *Part {
	self := env.View.Self()
	return &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, opts: o,
		events:    events.Open(o.Events, self.Name, self.Instance),
		headlines: headlines{due: core.Never},
		counted:   counted{ended: map[string]uint64{}, refused: map[string]uint64{}},
	}
}

// Applied counts the tasks that a command has ended.
func (n *Part) Applied(o *ledger.Outcome) {
	if o.Task != nil && !slices.Contains(o.Also, o.Task) {
		n.countEnded(o.Task)
	}
	for _, t := range o.Also {
		n.countEnded(t)
	}
}

// Led counts a term of this node.
func (n *Part) Led() { n.counted.led++ }

// LeaderChanged records and counts a new leader.
func (n *Part) LeaderChanged(leader cluster.Leader) {
	n.RecordState(n.leaderRecord(leader))
	n.counted.leaders++
}

func (n *Part) leaderRecord(leader cluster.Leader) events.Record {
	return events.Record{Wall: n.view.Wall(), Kind: "leader", Subject: n.view.Name(leader.ID), Detail: fmt.Sprintf("term %d", leader.Term)}
}

// CountRefused counts a datagram or frame that was dropped.
func (n *Part) CountRefused(reason string) { n.counted.refused[reason]++ }

// Snapshotting notes that the log is about to be compacted up to index.
func (n *Part) Snapshotting(index uint64) { n.events.Reached(index, n.view.Ledger().Wall()) }

// Next returns when Advance must be called.
func (n *Part) Next() core.Instant { return n.headlines.due }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forStatus()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forStatus() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case GetMembers:
		n.askMembers(id, q)
	case Get:
		n.clients.Reply(id, n.statusView())
	case GetFigures:
		n.clients.Reply(id, n.figuresView())
	case GetLeader:
		n.askLeader(id, q)
	case FollowLog:
		n.clients.Wait(&logReader{Pending: requests.Pending{ID: id}, n: n, next: q.From, follow: q.Follow, paced: q.Paced})
	case FollowEvents:
		n.followEvents(id, q)
	case Await:
		n.clients.Wait(&awaiting{Pending: requests.Pending{ID: id}, n: n, conditions: q.Conditions})
	case GetVoters:
		n.askVoters(id)
	case GetPositions:
		n.askPositions(id)
	default:
		panic(fmt.Sprintf("status: no handler for %T", q))
	}
}

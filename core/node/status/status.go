// Package status reports the state of the node and its cluster to clients and the operator.
//
// [Get], [GetFigures], [GetMembers] and [GetLeader] are answered from this node's view, the
// last two optionally after a quorum has confirmed it. [GetVoters] and [GetPositions] first
// ask other members about their logs. [FollowLog] and [FollowEvents] stream records, and
// [Await] waits for conditions. For the operator, the part logs the important events as
// headlines, and explains why there is no leader.
//
// The state is the journal of events, the headlines that wait to be logged, and a few
// counters. The node passes in events, applied commands and changes of leader. Everything
// else is read from the view and the Host when it is asked for.
//
// Invariants:
//   - The part never proposes a command.
//   - A leader is reported as confirmed only if a quorum answered after the request.
//   - A request that asks other members is answered by its deadline, with the answers that
//     came for it and no others.
//   - Await does not take an unknown name for a member that is gone.
//   - A paced reader of the log has a bounded weight of unread records, and is told if
//     records that were held back for it are compacted.
//   - After a restart, the entries that are applied again yield no headlines and do not
//     count tasks as ended.
package status

import (
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/events"
	"hb/core/consensus/placement"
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
	// AskPosition asks a member for the position of its log. The node passes the answer
	// to HandlePosition.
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
	// OfferCommitted reports whether the ledger has this node's current offer.
	OfferCommitted() bool
	// Certificate returns when this node's certificate expires, as Unix time in nanoseconds
	// or 0 if it has none, and a message and a hint if it has expired.
	Certificate() (until int64, expired, hint string)
	// Contact returns the round-trip time to a member, or a negative one, and when its last
	// datagram came, if one ever did.
	Contact(member.Row) (rtt time.Duration, last core.Instant, heard bool)
	// Doubt returns why a member's status differs from its row in the member table, or "".
	Doubt(core.NodeID) string
}

// Log is what the part reads of the replicated log beyond cluster.Log; see [replog.Log].
type Log interface {
	FirstIndex() uint64
	LastIndex() uint64
	SnapshotIndex() uint64
	Applied() uint64
	EntryAt(index uint64) *raftpb.Entry
	Settled() bool
	Standings() []placement.Standing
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

	events    *events.Journal
	headlines headlines
	counters  counters
	refusals  refusals
	commits   commitWatch

	usedUp map[poolShare]core.Instant // until when each counts as used up
}

// New returns a Part whose journal has the stored events of earlier starts.
func New(env part.Env, host Host, o Options) *Part {
	self := env.View.Self()
	return &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, opts: o,
		events:    events.Open(o.Events, self.Name, self.Instance),
		headlines: headlines{due: core.Never},
		counters:  counters{ended: map[string]uint64{}, refused: map[string]uint64{}},
	}
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forStatus()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forStatus() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case GetMembers:
		p.handleGetMembers(id, q)
	case Get:
		p.replyAboutAll(id, func() any { return p.statusView() })
	case GetFigures:
		p.replyAboutAll(id, func() any { return p.figuresView() })
	case GetLeader:
		p.handleGetLeader(id, q)
	case FollowLog:
		p.clients.Wait(&logReader{Pending: requests.Pending{ID: id}, part: p, next: q.From, follow: q.Follow, paced: q.Paced})
	case FollowEvents:
		p.handleFollowEvents(id, q)
	case Await:
		p.clients.Wait(&awaitWaiter{Pending: requests.Pending{ID: id}, part: p, conditions: q.Conditions})
	case GetVoters:
		p.handleGetVoters(id)
	case GetPositions:
		p.handleGetPositions(id)
	default:
		panic(fmt.Sprintf("status: no handler for %T", q))
	}
}

// manyMachines is from how many members and workers an answer about all of them is costly.
const manyMachines = 256

// replyAboutAll answers a request whose cost grows with the number of machines. In a large cluster it takes
// turns with the other reports. Elsewhere hb status need not wait for those.
func (p *Part) replyAboutAll(id uint64, compute func() any) {
	all := p.view.Ledger().Directory()
	if len(all.MemberIDs())+len(all.WorkerIDs()) >= manyMachines {
		p.clients.ReplyInTurn(id, compute)
		return
	}
	p.clients.Reply(id, compute())
}

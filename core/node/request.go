package node

import (
	"net/netip"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/requests"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A Request is something that a local client asks.
type Request = requests.Request

type (
	// GetMembers is answered by a MembersView: at once, or (Agreed) when this
	// node has applied all that a quorum had agreed on when asked. It has only those
	// members that Of names, or that go by the name or ID Called, if one is given.
	GetMembers struct {
		requests.Base
		Agreed bool
		Of     []core.NodeID
		Called string
	}

	// GetStatus is answered by a StatusView.
	GetStatus struct{ requests.Base }

	// GetFigures is answered by a FiguresView.
	GetFigures struct{ requests.Base }

	// GetLeader is answered by a LeaderView: confirmed by a quorum between the
	// question and the answer, or (Stale) what this node last knew. Without a
	// quorum it is refused with CodeNoQuorum after two seconds.
	GetLeader struct {
		requests.Base
		Stale bool
	}

	// DrainNode is answered by an empty Last: with On once the log keeps new
	// work from the member and, with Wait, nothing runs there any more and
	// another leads; else once it is let in again. What still runs after
	// KillAfter is ended; below zero: never.
	DrainNode struct {
		requests.Base
		Node      core.NodeID
		On, Wait  bool
		KillAfter time.Duration
	}

	// AppendNote is answered by an Appended once the note is durable.
	AppendNote struct {
		requests.Base
		Text []byte
	}

	// FollowEvents is answered by Records after a cursor, then by an empty
	// Last; with Follow it does not end. FromNow skips what was before, and is
	// answered by a Position first.
	FollowEvents struct {
		requests.Base
		Since   uint64
		FromNow bool
		Follow  bool
	}

	// Await is answered by an empty Last once all conditions hold at once.
	Await struct {
		requests.Base
		Conditions []Condition
	}

	// TransferLeader is answered by a LeaderView of the new leader. A zero
	// node lets the leader choose.
	TransferLeader struct {
		requests.Base
		To core.NodeID
	}

	// GetVoters is answered by a VotersView.
	GetVoters struct{ requests.Base }

	// SetVoters says how many members shall vote; answered by a VotersView once
	// the log has it. The change itself may still be under way.
	SetVoters struct {
		requests.Base
		Target int
	}

	// SetVote says whether a member shall vote; answered like SetVoters.
	SetVote struct {
		requests.Base
		Node core.NodeID
		Vote ledger.Vote
	}

	// GetPositions is answered by a PositionsView: each living member is asked.
	GetPositions struct{ requests.Base }

	// GetSnapshot is answered by a SnapshotView: of everything that was agreed
	// when asked, or (Stale) of what this node has applied.
	GetSnapshot struct {
		requests.Base
		Stale bool
	}

	// Forget takes a member out for good; answered by an empty Last once the
	// log has it. Force takes out even one that lives.
	Forget struct {
		requests.Base
		Node  core.NodeID
		Force bool
	}

	// SetTags changes this node's own labels over those it was started with, for
	// good; answered by a TagsView once the log has them. Set wins over Drop.
	SetTags struct {
		requests.Base
		Set  map[string]string
		Drop []string
	}

	// Leave is answered by an empty Last when the node has left; Stop follows.
	Leave struct{ requests.Base }
)

// Condition is one thing to wait for.
type Condition struct {
	// Kind is ready, leader, quorum, members, voters, applied or gone.
	Kind string
	// N is the number for members, voters and applied.
	N uint64
	// Node is the name or ID for gone.
	Node string
}

// The answers.
type (
	// MemberView is one member as this node sees it; durations below zero and
	// zero counts behind a false Known are unknown.
	MemberView struct {
		ID         core.NodeID
		Name       string
		Addr       netip.AddrPort
		Status     core.Status
		Agreed     string // up, down, left; empty when the log does not know it
		Role       string // leader, voter, learner, member
		Self       bool
		Drained    bool
		StoppedRun string // the rolling run that has ended in its turn, if any
		Load       core.Load
		Loaded     bool          // Load is known
		RTT        time.Duration // negative: unknown
		Applied    uint64        // 0: unknown
		Version    string
		Tags       map[string]string
		Instance   core.Instance
		Since      int64 // Unix nanoseconds of the last change of Status
		// Offer is what it says that it runs; nil: it has not said.
		Offer *wire.Offer
		// Taken is how much its tasks have of what it has, by name.
		Taken []*wire.Amount
		// Blame says who suspects it and why, when somebody does.
		Blame string
		// LastContact is when a datagram last came from it, in Unix nanoseconds; 0: never.
		LastContact int64
	}

	// StatusView is this node in one page.
	StatusView struct {
		ID              core.NodeID
		Name, Version   string
		Cluster         cluster.Info
		Features        FeaturesView
		Detector        string
		Leader          cluster.LeaderView // zero ID: none known
		Term            uint64
		Commit, Applied uint64
		Voters          []core.NodeID
		Role            string
		Health          string // healthy, degraded, isolated, no-quorum
		Plight, ToDo    string // why there is no leader, as far as that is known, and what to do
		Stress          uint16
		Uptime          time.Duration
		Work            WorkView
		MembersAlive    int
		Members         int
		Unable          []*wire.Unable // what this node is configured to run and cannot
		Unconfined      string         // why what a task starts may get away from it here; empty: it cannot
		Unlimited       []string       // the limits of tasks, by their keys in hb.toml, that do not bind here
		CertifiedUntil  int64          // Unix time in nanoseconds; 0: no certificate
		Paused          bool           // the cluster was restored paused
		OnceBy          string         // the member whose hb.toml has tasks run at most once; empty: none
		Faults          FaultsView
		RoundTrip       time.Duration // to the leader or to a majority of the voters, whichever is longer
	}

	// WorkView counts tasks. Ended are those that ended since this node started,
	// by their last status.
	WorkView struct {
		Queued, Granted int
		Held            int // they wait for others, or for their time
		Ended           map[string]uint64
	}

	// VotersView says who votes. Known says that the leader was asked: without
	// it Settled, Match and Why are unknown.
	VotersView struct {
		Target, Voting int
		Leader         core.NodeID
		Known          bool
		Changing       bool // a change is under way
		Settled        bool // the leader means to change nothing
		Members        []VoterView
		Clocks         []ClockView // those that are wrong, of the voters and this node
		Faults         FaultsView
	}

	// VoterView is one member's part in the log.
	VoterView struct {
		ID             core.NodeID
		Name           string
		Role           string      // leader, voter, learner, member
		State          string      // as agreed: up, down, left
		Status         core.Status // as this node believes; 0: unknown
		Vote           string      // auto, promoted, demoted
		Match, Applied uint64      // 0: unknown
		Zone           string
		Since          int64 // Unix nanoseconds of the last change of State
		Why            string
	}

	// PositionsView is how far everybody's log is. Commit is the highest that
	// anybody knows of.
	PositionsView struct {
		Commit  uint64
		Members []PositionView
	}

	// PositionView is one member's log; without an answer (OK false) only
	// Applied may be known, from its heartbeats.
	PositionView struct {
		ID                                 core.NodeID
		Name, Role                         string
		Status                             core.Status
		OK, Self                           bool
		Term, Commit, Applied, First, Last uint64
		Snapshot                           uint64
		Match                              uint64 // as the leader knows; 0: unknown
	}

	// SnapshotView is the log's meaning up to an index, for people to keep.
	SnapshotView struct {
		Meta   *raftpb.SnapshotMetadata
		Ledger *ledger.Version
		// History has the records that have left the ledger; nil: none have.
		History tasks.History
	}

	// TagsView is a node's labels.
	TagsView struct{ Tags map[string]string }

	// Appended is the index of a note.
	Appended struct{ Index uint64 }

	// Position is where the events of now begin: behind a cursor, and behind an entry
	// of the log.
	Position struct{ Cursor, Index uint64 }
)

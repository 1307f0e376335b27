// Package cluster is how the parts of a node see the cluster and speak to it.
//
// A [View] only reads: the time, this node, the leader, the ledger, the member
// table and the voters. An [Out] only sends frames and log lines. The node
// implements [State] and Out; the tests of a part use package parttest instead.
//
// Nothing that a View returns may be changed or kept beyond the current step. In
// particular, joining a cluster and installing a snapshot replace the ledger.
package cluster

import (
	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/clocks"
	"hb/core/membership"
	"hb/core/membership/detect"
	"hb/core/membership/member"
	"hb/core/wire"
)

// State is the node's knowledge from which a [View] derives everything else.
type State interface {
	// Now returns the time of the current step.
	Now() core.Instant
	// WallOffset returns this machine's Unix time minus Now, or 0 if it is not known yet.
	WallOffset() time.Duration
	// Clock returns how this machine's clock compares with the voters'.
	Clock() clocks.Judgement
	// Self returns this node's identity and configuration.
	Self() *Self

	// Leader returns the leader that this node follows now. Its ID is 0 if there is none.
	Leader() Leader
	// LastLeader returns the most recent leader that this node has known.
	LastLeader() Leader
	// CountFrom returns the effective start of a wait for another machine. The time up to the end of this node's
	// own outage does not count; see package repair.
	CountFrom(began core.Instant) core.Instant
	// Leading reports whether this node leads and has applied the entries of all
	// earlier leaders. Log().Leading becomes true a little earlier.
	Leading() bool
	// Log returns the state of the replicated log.
	Log() Log
	// Ledger returns the state that the applied entries add up to.
	Ledger() *ledger.State

	// Members returns what gossip and the failure detector say.
	Members() Members
	// Status returns a member's status as it is shown to users, or 0 if it is unknown.
	Status(core.NodeID) core.Status
	// Peer returns what a member last reported about itself.
	Peer(core.NodeID) Peer
	// NodeOf returns the member that owns a Raft ID.
	NodeOf(core.RaftID) (core.NodeID, bool)
	// PathDown returns for how long no stream has reached a member, or 0 if one does.
	PathDown(core.NodeID) time.Duration
	// RoundTrip returns the round-trip time to the leader or to a majority of the
	// voters, whichever is longer.
	RoundTrip() time.Duration
}

// Log is the read-only side of the replicated log; see replog.Log.
type Log interface {
	Leading() bool
	HandsOver() bool
	AwaitsVotes() bool
	Unsynced() bool
	Stored(index uint64) bool
	BatchUntil() core.Instant
	Term() uint64
	TermAt(index uint64) (uint64, bool)
	Commit() uint64
	LastIndex() uint64
	Voters() []core.RaftID
	Joint() bool
	Role(core.RaftID) string
}

// Members is the read-only side of [membership.Machine].
type Members interface {
	Table() *member.Table
	Isolated() bool
	Unreachable(core.NodeID) bool
	RTT(core.NodeID) (time.Duration, bool)
	Blame(core.NodeID) string
	Steadiness(core.Instant, core.NodeID) membership.Steadiness
	Unrest(core.Instant, core.NodeID) []core.NodeID
	Uses(detect.Extras) bool
}

// Out sends frames and log lines. Each call adds to the effects of the current step
// at once, so effects are in the order of the calls. A frame may be lost.
type Out interface {
	// Send sends a frame to a member.
	Send(to core.NodeID, e *wire.Envelope)
	// Answer sends a frame on the stream on which the member last spoke, which also
	// reaches a member that accepts no connections.
	Answer(to core.NodeID, e *wire.Envelope)
	// Log writes a line for the operator.
	Log(warn bool, text string)
}

// ToLeader sends e to the leader, or calls local if this node leads. Without a leader,
// e is lost.
func ToLeader(v View, out Out, e *wire.Envelope, local func()) {
	switch leader := v.Leader().ID; {
	case v.Leading():
		local()
	case leader != 0 && leader != v.ID():
		out.Send(leader, e)
	}
}

// Self is a node's identity and configuration.
type Self struct {
	ID       core.NodeID
	Raft     core.RaftID
	Instance core.Instance
	Started  core.Instant // the time of the first step

	// Joined reports whether the node is in a cluster and its disk says so.
	Joined      bool
	Cluster     core.ClusterID
	ClusterName string
	Epoch       core.Epoch

	Name     string
	Addr     netip.AddrPort
	Version  string
	Features core.Features // of this program
	Detector string
	Period   time.Duration // of the failure detector
	Offer    *wire.Offer   // what the node may run; nil is any command
}

// Tag returns the name of the node's cluster in datagrams, or zero before it has joined.
func (s *Self) Tag() wire.Tag {
	if !s.Joined {
		return wire.Tag{}
	}
	return wire.TagOf(s.Cluster, s.Epoch)
}

// Info returns the name of the node's cluster for clients.
func (s *Self) Info() Info { return Info{ID: s.Cluster, Name: s.ClusterName, Epoch: s.Epoch} }

// Info names a cluster. ID is zero before the node has joined one.
type Info struct {
	ID    core.ClusterID
	Name  string
	Epoch core.Epoch
}

// A Leader is the member that leads in a term.
type Leader struct {
	ID    core.NodeID
	Term  uint64
	Heard core.Instant // when this node last learned that it leads
}

// LeaderView describes a leader to clients.
type LeaderView struct {
	ID        core.NodeID
	Name      string
	Addr      netip.AddrPort
	Term      uint64
	Confirmed bool          // by a quorum, after the client asked
	Age       time.Duration // of an answer that is not confirmed
	Self      bool
}

// LoadInterval is the longest time between two load reports of a member.
const LoadInterval = 10 * time.Second

// A Peer is what a member last reported about itself.
type Peer struct {
	Load    core.Load
	HasLoad bool
	Applied uint64
	// Heard is when the report came, and Datagram when one last came as a datagram.
	Heard, Datagram core.Instant
}

// NoSlots reports whether the member has said that it can start no task.
func (p Peer) NoSlots() bool { return p.HasLoad && p.Load.Slots == 0 }

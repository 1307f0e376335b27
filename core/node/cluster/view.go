package cluster

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/links/clocks"
	"hb/core/machinekit/overload"
	"hb/core/membership/member"
	"hb/core/wire"
)

// TimeoutTrips is by how many round trips a timeout grows: those of a question, and
// of the handshakes of a stream in each direction.
const TimeoutTrips = 8

// A View answers questions about the cluster, as far as this node knows it.
type View struct {
	State
	// Overload has the slack by which timeouts and optional work are delayed.
	Overload *overload.Gauge
}

// ID returns this node's ID.
func (v View) ID() core.NodeID { return v.Self().ID }

// Table returns the member table.
func (v View) Table() *member.Table { return v.Members().Table() }

// SmallCluster is the greatest number of members at which a node can afford to ask each of them.
const SmallCluster = 32

// Small reports whether at most SmallCluster members live.
func (v View) Small() bool { return v.Table().Living() <= SmallCluster }

// Wall returns this machine's Unix time in nanoseconds.
func (v View) Wall() int64 { return v.WallAt(v.Now()) }

// WallAt converts t to this machine's Unix time in nanoseconds.
func (v View) WallAt(t core.Instant) int64 { return int64(t) + int64(v.WallOffset()) }

// ClusterWall returns the Unix time in nanoseconds by which this node decides for the
// cluster: the majority's if its own clock is wrong.
func (v View) ClusterWall() int64 { return int64(v.Now().Add(v.Clock().Offset)) }

// ExpiryWall returns the Unix time in nanoseconds by which this node deletes: ClusterWall, less
// what that may be ahead. It is 0 while no time is known.
func (v View) ExpiryWall() int64 { return max(0, v.ClusterWall()-int64(v.Clock().Doubt(v.Now()))) }

// ClockPending reports whether a leader must wait for the voters' clocks before it writes.
func (v View) ClockPending() bool { return v.Clock().Verdict == clocks.Pending }

// ClocksDisputed reports whether no majority of the voters agrees on the time.
func (v View) ClocksDisputed() bool { return v.Clock().Verdict == clocks.Disputed }

// Timeout extends a timeout that suits a local network by the round trips to the leader
// and from there to a quorum.
func (v View) Timeout(local time.Duration) time.Duration { return local + TimeoutTrips*v.RoundTrip() }

// Deadline returns when Timeout(local) ends if it begins now.
func (v View) Deadline(local time.Duration) core.Instant { return v.Now().Add(v.Timeout(local)) }

// Name returns a member's name, or its ID as text if the name is unknown.
func (v View) Name(id core.NodeID) string {
	if id == 0 {
		return ""
	}
	if id == v.ID() {
		return v.Self().Name
	}
	if row, ok := v.Table().Get(id); ok && row.Name != "" {
		return row.Name
	}
	if m, ok := v.Ledger().Directory().Member(id); ok {
		return m.Row.Name
	}
	if c, ok := v.Ledger().Authority().Admitted(id); ok {
		return c.Name
	}
	return id.String()
}

// Addr returns a member's address from the member table, or else from the ledger.
func (v View) Addr(id core.NodeID) (netip.AddrPort, bool) {
	if row, ok := v.Table().Get(id); ok {
		return row.Addr, true
	}
	if m, ok := v.Ledger().Directory().Member(id); ok {
		addr, err := netip.ParseAddrPort(m.Row.Addr)
		return addr, err == nil
	}
	return netip.AddrPort{}, false
}

// Lookup returns the members and workers, including forgotten ones, whose name or ID is word.
// If word is empty, it returns all members of the table and the ledger, and no worker.
func (v View) Lookup(word string) []core.NodeID {
	var ids []core.NodeID
	parsed, err := core.ParseNodeID(word)
	add := func(name string, id core.NodeID) {
		if word == "" || name == word || err == nil && id == parsed {
			ids = append(ids, id)
		}
	}
	table := v.Table()
	table.Each(func(r member.Row) bool {
		add(r.Name, r.ID)
		return true
	})
	for _, m := range v.Ledger().Directory().Members() {
		if _, ok := table.Get(core.NodeID(m.Row.Id)); !ok {
			add(m.Row.Name, core.NodeID(m.Row.Id))
		}
	}
	if word != "" {
		for _, m := range v.Ledger().Directory().Workers() {
			add(m.Row.Name, core.NodeID(m.Row.Id))
		}
		for _, t := range v.Ledger().Directory().Tombstones() {
			add(t.Name, core.NodeID(t.Node))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Machines returns all members, followed by all workers.
func (v View) Machines() []core.NodeID {
	ids := v.Lookup("")
	for _, m := range v.Ledger().Directory().Workers() {
		ids = append(ids, core.NodeID(m.Row.Id))
	}
	return ids
}

// IsPending reports whether a machine was let in, but the log has seen no start of its node since.
func (v View) IsPending(id core.NodeID) bool {
	_, admitted := v.Ledger().Authority().Admitted(id)
	m, known := v.Ledger().Directory().Member(id)
	return admitted && (!known || m.State == directory.Left)
}

// Pending returns the credentials of the pending machines, sorted by name.
func (v View) Pending() []*wire.Credential {
	list := v.Ledger().Authority().AdmittedFunc(func(c *wire.Credential) bool { return v.IsPending(core.NodeID(c.Node)) })
	slices.SortStableFunc(list, func(a, b *wire.Credential) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Belongs reports whether the log lists a member that has neither left nor been forgotten.
func (v View) Belongs(id core.NodeID) bool {
	m, known := v.Ledger().Directory().Member(id)
	return known && m.State != directory.Left
}

// IsUp reports whether the ledger lists this start of this node as up.
func (v View) IsUp() bool {
	m, ok := v.Ledger().Directory().Member(v.ID())
	return ok && m.State == directory.Up && core.Instance(m.Row.Instance) == v.Self().Instance
}

// HasLog reports whether this node has applied the log up to its own joining. Before
// that, as after hb recover --rejoin, its ledger passes through states that are long gone.
func (v View) HasLog() bool {
	m, known := v.Ledger().Directory().Member(v.ID())
	return known && core.RaftID(m.Row.Raft) == v.Self().Raft
}

// Unsupported returns the error for a feature above the cluster's level. A command
// that uses one must not reach the log: older members stop at an entry that they do
// not understand, even if the ledger refuses it.
func Unsupported(feature string) *core.Fault {
	return core.Faultf(core.CodeBusy, "not all members support this yet: %s", feature).WithHint("hb status names the members that run an older hb")
}

// WorksWithoutUDP reports whether the log has a member up that the leader exchanges only TCP with,
// or that is itself such a leader. The failure detector may call that member dead.
func (v View) WorksWithoutUDP(id core.NodeID) bool {
	m, _ := v.Ledger().Directory().Member(id)
	return m.GetState() == directory.Up && slices.ContainsFunc(v.Ledger().Directory().Health().GetLinks(), func(l *wire.BrokenLink) bool {
		return l.UdpOnly && (l.A == m.Row.Id || l.B == m.Row.Id)
	})
}

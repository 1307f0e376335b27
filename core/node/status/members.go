package status

import (
	"cmp"
	"slices"
	"strings"

	"net/netip"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/wire"
)

// MembersView is what is known of members, sorted by name.
type MembersView struct {
	Cluster cluster.Info
	Members []MemberView
	// Gone are the names of those that were forgotten, since old tasks ran there.
	Gone map[core.NodeID]string
	// Isolated says that this node hears nobody, and so judges nobody.
	Isolated bool
}

// Members is what is known of these members.
func (n *Part) Members(of []core.NodeID) MembersView {
	v := MembersView{Cluster: n.view.Self().Info(), Gone: map[core.NodeID]string{}, Isolated: n.view.Members().Isolated()}
	for _, id := range of {
		if m, ok := n.Member(id); ok {
			v.Members = append(v.Members, m)
		} else if t, was := n.view.Ledger().Forgotten(id); was {
			v.Gone[id] = t.Name
		}
	}
	slices.SortFunc(v.Members, func(a, b MemberView) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}

// Member is what is known of a member that was not forgotten.
func (n *Part) Member(id core.NodeID) (MemberView, bool) {
	if _, was := n.view.Ledger().Forgotten(id); was {
		return MemberView{}, false
	}
	if row, ok := n.view.Table().Get(id); ok {
		return n.memberView(row), true
	}
	if m, ok := n.view.Ledger().Member(id); ok {
		return n.agreedOnly(m), true
	}
	return MemberView{}, false
}

// Find gives the one member that goes by a name or an ID.
func (v *MembersView) Find(word string) (core.NodeID, *core.Fault) {
	var found core.NodeID
	id, err := core.ParseNodeID(word)
	for i := range v.Members {
		m := &v.Members[i]
		if err == nil && m.ID == id {
			return id, nil
		}
		if m.Name != word || m.Status == core.Left {
			continue
		}
		if found != 0 {
			return 0, core.Faultf(core.CodeBadInput, "more than one member is named %.80q", word).WithHint("use its ID, which hb members shows")
		}
		found = m.ID
	}
	if found == 0 {
		return 0, core.Faultf(core.CodeUnheard, "no member is named %.80q", word).WithHint("hb members lists them")
	}
	return found, nil
}

func (n *Part) memberView(row member.Row) MemberView {
	v := MemberView{
		ID: row.ID, Name: row.Name, Addr: row.Addr, Status: n.view.Status(row.ID), Role: n.view.Role(row.ID),
		Self: row.ID == n.view.ID(), RTT: -1, Version: row.Version, Tags: row.Tags, Instance: row.Instance,
		Since: n.view.WallAt(row.Since), Blame: n.view.Members().Blame(row.ID),
	}
	v.Blame = cmp.Or(v.Blame, n.reservation(row.ID))
	if m, ok := n.view.Ledger().Member(row.ID); ok {
		v.Agreed, v.Drained, v.Offer, v.Taken = m.State, m.Drained, m.Offer, n.view.Ledger().Taken(row.ID)
		if run, stopped := n.view.Ledger().StoppedRun(m); stopped {
			v.StoppedRun = run.String()
		}
	}
	rtt, at, heard := n.host.Contact(row)
	if v.RTT = rtt; heard && !v.Self {
		v.LastContact = n.view.WallAt(at)
	}
	seen := n.view.Peer(row.ID)
	v.Load, v.Loaded, v.Applied = seen.Load, seen.HasLoad, seen.Applied
	if v.Self {
		v.Load, v.Loaded, v.Applied, v.RTT = n.host.Load(), true, n.view.Ledger().Applied(), 0
	}
	// What the log has granted is exact, and the same wherever one asks.
	v.Load.Running = uint16(len(n.view.Ledger().OpenOn(row.ID)))
	return v
}

// reservation says what is to be said of a member that nobody suspects now, if
// anything.
func (n *Part) reservation(id core.NodeID) string {
	if n.host.Unmet(id) {
		return "other members list it, but this node has not heard from it yet"
	}
	if n.view.Members().Steadiness(n.view.Now(), id) != membership.Unsteady {
		return ""
	}
	var names []string
	for _, by := range n.view.Members().Unrest(n.view.Now(), id) {
		names = append(names, n.view.Name(by))
	}
	return "suspected again and again, lately by " + strings.Join(names, ", ") + ", and refuted it each time"
}

// agreedOnly is a member that only the log knows.
func (n *Part) agreedOnly(m *wire.Agreed) MemberView {
	v := MemberView{
		ID: core.NodeID(m.Row.Id), Name: m.Row.Name, Status: core.Dead, Agreed: m.State, Role: n.view.Role(core.NodeID(m.Row.Id)),
		RTT: -1, Version: m.Row.Version, Tags: m.Row.Tags, Instance: core.Instance(m.Row.Instance), Since: m.SinceNanos,
		Drained: m.Drained, Offer: m.Offer, Taken: n.view.Ledger().Taken(core.NodeID(m.Row.Id)),
	}
	if m.State == ledger.Left {
		v.Status = core.Left
	}
	v.Addr, _ = n.view.Addr(v.ID)
	return v
}

// GetMembers is answered by a MembersView: at once, or (Agreed) when this
// node has applied all that a quorum had agreed on when asked. It has only those
// members that Of names, or that go by the name or ID Called, if one is given.
type GetMembers struct {
	request
	Agreed bool
	Of     []core.NodeID
	Called string
}

// MemberView is one member as this node sees it; durations below zero and
// zero counts behind a false Known are unknown.
type MemberView struct {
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

// askMembers answers who is there.
func (n *Part) askMembers(id uint64, q GetMembers) {
	answer := func() {
		if len(q.Of) == 0 {
			q.Of = n.view.Lookup(q.Called)
		}
		n.clients.Reply(id, n.Members(q.Of))
	}
	if !q.Agreed {
		answer()
		return
	}
	n.commit.Read(func(res commit.ReadIndex) {
		if !res.OK {
			n.clients.Reply(id, n.NoQuorum().WithHint("hb members --agreed --stale shows what this node knows"))
			return
		}
		answer()
	})
}

// aliveCount is how many members this node believes alive, itself included.
func (n *Part) aliveCount() int {
	_, alive := n.counts()
	return alive
}

// counts are how many members there are, those that have left not among them, and
// how many of them live.
func (n *Part) counts() (all, alive int) {
	n.view.Table().Each(func(r member.Row) bool {
		switch n.view.Status(r.ID) {
		case core.Left:
			return true
		case core.Alive:
			alive++
		}
		all++
		return true
	})
	return all, alive
}

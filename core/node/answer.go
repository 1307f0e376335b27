package node

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// statusView is this node in one page.
func (n *Node) statusView() StatusView {
	leader := n.leader()
	v := StatusView{
		ID: n.self.ID, Name: n.self.Name, Version: n.self.Version, Cluster: n.self.Info(),
		Detector: n.self.Detector, Term: max(n.replog.Term(), leader.Term),
		Commit: n.replog.Commit(), Applied: n.ledger.Applied(), Role: n.view.Role(n.self.ID),
		Health: n.health(), Stress: n.work.Load().Stress, Uptime: n.now.Sub(n.self.Started),
	}
	if leader.ID != 0 {
		v.Leader = cluster.LeaderView{ID: leader.ID, Name: n.view.Name(leader.ID), Term: leader.Term, Self: leader.ID == n.self.ID}
		v.Leader.Addr, _ = n.view.Addr(leader.ID)
	}
	for _, raft := range n.replog.Voters() {
		if id, ok := n.nodeOf(raft); ok {
			v.Voters = append(v.Voters, id)
		}
	}
	slices.SortFunc(v.Voters, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(n.view.Name(a), n.view.Name(b)), cmp.Compare(a, b))
	})
	v.Features, v.Faults, v.RoundTrip = n.featuresView(), n.faultsView(), n.condition.roundTrip
	v.Work = WorkView{Queued: n.ledger.Waiting(), Held: n.ledger.Held(), Granted: n.ledger.Granted(), Ended: maps.Clone(n.counted.ended)}
	v.Unable, v.Unconfined, v.Unlimited = n.self.Offer.GetUnable(), n.opts.Unconfined, n.opts.Unlimited
	v.Plight, v.ToDo = n.plight()
	v.OnceBy, v.Paused = n.ledger.OnceBy(nil), n.ledger.Paused()
	v.CertifiedUntil = n.admission.CertifiedUntil()
	v.Members, v.MembersAlive = n.counts()
	return v
}

// MembersView is what is known of members, sorted by name.
type MembersView struct {
	Cluster cluster.Info
	Members []MemberView
	// Gone are the names of those that were forgotten, since old tasks ran there.
	Gone map[core.NodeID]string
	// Isolated says that this node hears nobody, and so judges nobody.
	Isolated bool
}

// membersView is what is known of these members.
func (n *Node) membersView(of []core.NodeID) MembersView {
	v := MembersView{Cluster: n.self.Info(), Gone: map[core.NodeID]string{}, Isolated: n.membership.Isolated()}
	for _, id := range of {
		if m, ok := n.viewOf(id); ok {
			v.Members = append(v.Members, m)
		} else if t, was := n.ledger.Forgotten(id); was {
			v.Gone[id] = t.Name
		}
	}
	slices.SortFunc(v.Members, func(a, b MemberView) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return v
}

// viewOf is what is known of a member that was not forgotten.
func (n *Node) viewOf(id core.NodeID) (MemberView, bool) {
	if _, was := n.ledger.Forgotten(id); was {
		return MemberView{}, false
	}
	if row, ok := n.membership.Table().Get(id); ok {
		return n.memberView(row), true
	}
	if m, ok := n.ledger.Member(id); ok {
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

func (n *Node) memberView(row member.Row) MemberView {
	v := MemberView{
		ID: row.ID, Name: row.Name, Addr: row.Addr, Status: n.believed(row.ID), Role: n.view.Role(row.ID),
		Self: row.ID == n.self.ID, RTT: -1, Version: row.Version, Tags: row.Tags, Instance: row.Instance,
		Since: n.view.WallAt(row.Since), Blame: n.membership.Blame(row.ID),
	}
	v.Blame = cmp.Or(v.Blame, n.reservation(row.ID))
	if m, ok := n.ledger.Member(row.ID); ok {
		v.Agreed, v.Drained, v.Offer, v.Taken = m.State, m.Drained, m.Offer, n.ledger.Taken(row.ID)
		if run, stopped := n.ledger.StoppedRun(m); stopped {
			v.StoppedRun = run.String()
		}
	}
	v.RTT = n.probe.RTT(row)
	if at, heard := n.probe.LastContact(row.ID); heard && !v.Self {
		v.LastContact = n.view.WallAt(at)
	}
	if seen, ok := n.peers[row.ID]; ok {
		v.Load, v.Loaded, v.Applied = seen.Load, seen.HasLoad, seen.Applied
	}
	if v.Self {
		v.Load, v.Loaded, v.Applied, v.RTT = n.work.Load(), true, n.ledger.Applied(), 0
	}
	// What the log has granted is exact, and the same wherever one asks.
	v.Load.Running = uint16(len(n.ledger.OpenOn(row.ID)))
	return v
}

// reservation says what is to be said of a member that nobody suspects now, if
// anything.
func (n *Node) reservation(id core.NodeID) string {
	if n.unmet[id] != nil {
		return "other members list it, but this node has not heard from it yet"
	}
	if n.membership.Steadiness(n.now, id) != membership.Unsteady {
		return ""
	}
	var names []string
	for _, by := range n.membership.Unrest(n.now, id) {
		names = append(names, n.view.Name(by))
	}
	return "suspected again and again, lately by " + strings.Join(names, ", ") + ", and refuted it each time"
}

// agreedOnly is a member that only the log knows.
func (n *Node) agreedOnly(m *wire.Agreed) MemberView {
	v := MemberView{
		ID: core.NodeID(m.Row.Id), Name: m.Row.Name, Status: core.Dead, Agreed: m.State, Role: n.view.Role(core.NodeID(m.Row.Id)),
		RTT: -1, Version: m.Row.Version, Tags: m.Row.Tags, Instance: core.Instance(m.Row.Instance), Since: m.SinceNanos,
		Drained: m.Drained, Offer: m.Offer, Taken: n.ledger.Taken(core.NodeID(m.Row.Id)),
	}
	if m.State == ledger.Left {
		v.Status = core.Left
	}
	v.Addr, _ = n.view.Addr(v.ID)
	return v
}

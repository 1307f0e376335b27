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
	"hb/core/wire"
)

// leaderHint is who leads, as far as this node knows, and since when it has
// not heard so again.
type leaderHint struct {
	id    core.NodeID
	term  uint64
	heard core.Instant
}

// leader is whoever this node takes for the leader; zero when nobody. A voter
// asks its engine, everybody else goes by what heartbeats say.
func (n *Node) leader() leaderHint {
	if raft, term := n.replog.Leader(); raft != 0 {
		if id, ok := n.nodeOf(raft); ok {
			return leaderHint{id: id, term: term, heard: n.now}
		}
	}
	if n.votes() {
		return leaderHint{}
	}
	if row, ok := n.membership.Table().Get(n.hint.id); !ok || !row.Living() && !n.routes.Bypassed(n.now, n.hint.id) {
		return leaderHint{}
	}
	return n.hint
}

// votes says whether this node's own engine takes part in elections.
func (n *Node) votes() bool {
	switch n.replog.Role(n.self.raft) {
	case "leader", "voter":
		return true
	}
	return false
}

// leaderView is what `hb leader --stale` shows: the last known, with its age.
func (n *Node) leaderView() LeaderView {
	last := n.lastLeader
	v := LeaderView{ID: last.id, Term: last.term, Self: last.id == n.self.id}
	if last.id != 0 {
		v.Age = n.now.Sub(last.heard)
	}
	v.Name = n.nameOf(last.id)
	v.Addr, _ = n.addrOf(last.id)
	return v
}

// confirmedLeader is the view of a leader that a quorum confirmed.
func (n *Node) confirmedLeader(res readResult) LeaderView {
	v := LeaderView{ID: res.leader, Term: res.term, Confirmed: true, Self: res.leader == n.self.id}
	v.Name = n.nameOf(res.leader)
	v.Addr, _ = n.addrOf(res.leader)
	return v
}

// clusterView names the cluster.
func (n *Node) clusterView() ClusterView {
	return ClusterView{ID: n.self.cluster, Name: n.self.clusterName, Epoch: n.self.epoch}
}

// statusView is this node in one page.
func (n *Node) statusView() StatusView {
	leader := n.leader()
	v := StatusView{
		ID: n.self.id, Name: n.opts.Name, Version: n.opts.Version, Cluster: n.clusterView(),
		Detector: n.opts.Detector, Term: max(n.replog.Term(), leader.term),
		Commit: n.replog.Commit(), Applied: n.ledger.Applied(), Role: n.roleOf(n.self.id),
		Health: n.health(), Stress: n.load.Stress, Uptime: n.now.Sub(n.started),
	}
	if leader.id != 0 {
		v.Leader = LeaderView{ID: leader.id, Name: n.nameOf(leader.id), Term: leader.term, Self: leader.id == n.self.id}
		v.Leader.Addr, _ = n.addrOf(leader.id)
	}
	for _, raft := range n.replog.Voters() {
		if id, ok := n.nodeOf(raft); ok {
			v.Voters = append(v.Voters, id)
		}
	}
	slices.SortFunc(v.Voters, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(n.nameOf(a), n.nameOf(b)), cmp.Compare(a, b))
	})
	v.Features, v.Faults, v.RoundTrip = n.featuresView(), n.faultsView(), n.condition.roundTrip
	v.Work = WorkView{Queued: n.ledger.Waiting(), Held: n.ledger.Held(), Granted: n.ledger.Granted(), Ended: maps.Clone(n.counted.ended)}
	v.Unable, v.Unconfined, v.Unlimited = n.opts.Offer.GetUnable(), n.opts.Unconfined, n.opts.Unlimited
	v.Plight, v.ToDo = n.plight()
	v.OnceBy, v.Paused = n.ledger.OnceBy(nil), n.ledger.Paused()
	v.CertifiedUntil = n.admission.until
	v.Members, v.MembersAlive = n.counts()
	return v
}

// roleOf says what a member is to the log.
func (n *Node) roleOf(id core.NodeID) string {
	if n.leader().id == id {
		return "leader"
	}
	raft, ok := n.raftOf(id)
	if !ok {
		return "member"
	}
	if role := n.replog.Role(raft); role != "leader" {
		return role
	}
	return "voter"
}

// MembersView is what is known of members, sorted by name.
type MembersView struct {
	Cluster ClusterView
	Members []MemberView
	// Gone are the names of those that were forgotten, since old tasks ran there.
	Gone map[core.NodeID]string
	// Isolated says that this node hears nobody, and so judges nobody.
	Isolated bool
}

// membersView is what is known of these members.
func (n *Node) membersView(of []core.NodeID) MembersView {
	v := MembersView{Cluster: n.clusterView(), Gone: map[core.NodeID]string{}, Isolated: n.membership.Isolated()}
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

// called are the members that go by a name or an ID, forgotten ones among them; by none: all.
func (n *Node) called(word string) (ids []core.NodeID) {
	id, err := core.ParseNodeID(word)
	is := func(name string, its core.NodeID) bool { return word == "" || name == word || err == nil && its == id }
	table := n.membership.Table()
	table.Each(func(r member.Row) bool {
		if is(r.Name, r.ID) {
			ids = append(ids, r.ID)
		}
		return true
	})
	for _, m := range n.ledger.Members() {
		if _, ok := table.Get(core.NodeID(m.Row.Id)); !ok && is(m.Row.Name, core.NodeID(m.Row.Id)) {
			ids = append(ids, core.NodeID(m.Row.Id))
		}
	}
	for _, t := range n.ledger.Tombstones() {
		if word != "" && is(t.Name, core.NodeID(t.Node)) {
			ids = append(ids, core.NodeID(t.Node))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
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
		ID: row.ID, Name: row.Name, Addr: row.Addr, Status: n.believed(row.ID), Role: n.roleOf(row.ID),
		Self: row.ID == n.self.id, RTT: -1, Version: row.Version, Tags: row.Tags, Instance: row.Instance,
		Since: n.wallAt(row.Since), Blame: n.membership.Blame(row.ID),
	}
	v.Blame = cmp.Or(v.Blame, n.reservation(row.ID))
	if m, ok := n.ledger.Member(row.ID); ok {
		v.Agreed, v.Drained, v.Offer, v.Taken = m.State, m.Drained, m.Offer, n.ledger.Taken(row.ID)
		if run, stopped := n.ledger.StoppedRun(m); stopped {
			v.StoppedRun = run.String()
		}
	}
	v.RTT = n.currentRTT(row)
	if at, heard := n.prober.Contacts.Last(row.ID); heard && !v.Self {
		v.LastContact = n.wallAt(at)
	}
	if seen, ok := n.peers[row.ID]; ok {
		v.Load, v.Loaded, v.Applied = seen.load, seen.loaded, seen.applied
	}
	if v.Self {
		v.Load, v.Loaded, v.Applied, v.RTT = n.load, true, n.ledger.Applied(), 0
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
		names = append(names, n.nameOf(by))
	}
	return "suspected again and again, lately by " + strings.Join(names, ", ") + ", and refuted it each time"
}

// agreedOnly is a member that only the log knows.
func (n *Node) agreedOnly(m *wire.Agreed) MemberView {
	v := MemberView{
		ID: core.NodeID(m.Row.Id), Name: m.Row.Name, Status: core.Dead, Agreed: m.State, Role: n.roleOf(core.NodeID(m.Row.Id)),
		RTT: -1, Version: m.Row.Version, Tags: m.Row.Tags, Instance: core.Instance(m.Row.Instance), Since: m.SinceNanos,
		Drained: m.Drained, Offer: m.Offer, Taken: n.ledger.Taken(core.NodeID(m.Row.Id)),
	}
	if m.State == ledger.Left {
		v.Status = core.Left
	}
	v.Addr, _ = n.addrOf(v.ID)
	return v
}

// wallAt is the Unix time in nanoseconds of an Instant of this node.
func (n *Node) wallAt(t core.Instant) int64 { return int64(t) + int64(n.clock) }

// wall is the Unix time in nanoseconds now.
func (n *Node) wall() int64 { return n.wallAt(n.now) }

// believed is what people are shown of a member's status; 0: unknown.
func (n *Node) believed(id core.NodeID) core.Status {
	row, known := n.membership.Table().Get(id)
	switch {
	case !known:
		return 0
	case row.Living() && n.membership.Unreachable(id):
		return core.Unreachable
	case row.Status == core.Alive && n.unmet[id] != nil:
		return core.Suspect
	}
	return row.Status
}

package node

import (
	"errors"
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/replog"
	"hb/core/membership"
	"hb/core/membership/discover"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// datagram takes one packet apart and hands it to discovery or membership.
func (n *Node) datagram(ev Datagram) {
	p := &n.packet
	header, ok := n.unseal(&ev)
	if !ok {
		return
	}
	if err := wire.DecodePacket(p, ev.Data); err != nil {
		if ev.Beacon && errors.Is(err, wire.ErrVersion) {
			n.discover(discover.OtherVersion{From: ev.From, What: err})
			return
		}
		n.complainOnce(ev.From.Addr(), err)
		return
	}
	if n.opts.Vault != nil && !n.believable(&ev, header, p) {
		return
	}
	switch p.Kind {
	case wire.KindBeacon, wire.KindBeaconAnswer, wire.KindCensus:
		n.discover(discover.Heard{From: ev.From, P: p, Members: n.membership.Table().Living(), Unable: n.keys.AwaitsLog()})
	default:
		if n.self.Joined && p.Cluster == n.self.Tag() && n.fromTheGrave(p.From, ev.From) || n.fromAnotherEpoch(p.Cluster, p.From, ev.From) {
			return
		}
		if n.self.Joined && p.Cluster == n.self.Tag() && n.fromEarlierStart(p.From, p.Instance, ev.From) {
			return
		}
		if !ev.Beacon && n.self.Joined && p.Cluster == n.self.Tag() {
			n.paths.Heard(p.From)
			n.presence.HeardDatagram(p)
		}
		if !ev.Beacon && n.probe.HandlePacket(p) { // a multicast does not show that its sender reaches this node
			return
		}
		if p.Kind == wire.KindEngineBeat || p.Kind == wire.KindEngineAnswer {
			n.beatCame(ev.From, p)
			return
		}
		if p.Kind == wire.KindConnect {
			n.paths.HandleConnect(p)
			return
		}
		n.memberships.Do(n.now, membership.Packet{From: ev.From, P: p, Cast: ev.Beacon})
		n.firstHand(p)
	}
}

// carryView carries out one effect of the weak view.
func (n *Node) carryView(f membership.Effect) {
	switch f := f.(type) {
	case membership.Send:
		n.probe.SentDatagram(f.ID, f.Data)
		n.sendDatagram(f.To, f.ID, false, f.Data)
	case membership.Cast:
		n.cast(f.Data)
	case membership.SendRows:
		e := &wire.Envelope{Body: &wire.Envelope_Rows{Rows: f.Wire()}}
		switch row, known := n.paths.MemberAt(f.To); {
		case !known:
			n.sendFrame(f.To, e)
		case n.questions.now.IsValid() && n.questions.by[row.ID] == n.questions.now:
			n.answerTo(row.ID, e)
		default:
			n.sendTo(row.ID, e)
		}
	case membership.Changed:
		n.rowChanged(f)
	case membership.Unreachable:
		n.unreachable(f)
	case membership.Heard:
		n.heard(f)
	case membership.Loaded:
		n.loaded(f)
		n.loadDatagramCame(f.Node, f.Report)
	case membership.Reached:
		if !n.filterHeard(f) {
			n.probe.Reached(f)
		}
	case membership.Rolled:
		n.rolled()
	case membership.Dial:
		n.tryConnection(f.ID)
	case membership.Note:
		n.log(f.Warn, f.Text)
	case membership.Left:
		n.lifecycle.LeaveAnnounced()
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// rowsCame is another member's table, or a part of it.
func (n *Node) rowsCame(from core.NodeID, m *wire.Rows) {
	addr, _ := n.view.Addr(from) // an unknown sender's is among the rows
	n.memberships.Do(n.now, membership.RowsFrom(from, addr, m))
	if row, known := n.membership.Table().Get(from); known {
		n.met(from, row.Instance)
	}
}

// hearsay tells the weak view what the log knows of a member, so that a node
// that restarts, or never heard of it, has somebody to ask. The log may also
// know of a later start than anybody who is left has heard of: unless that is
// told, nobody finds out that it, too, has ended.
func (n *Node) hearsay(m *wire.Agreed) {
	if core.NodeID(m.Row.Id) == n.self.ID {
		return
	}
	known, is := n.membership.Table().Get(core.NodeID(m.Row.Id))
	if m.State == directory.Left || is && (known.Instance >= core.Instance(m.Row.Instance) || m.State != directory.Up) {
		return
	}
	row := wire.Row{}
	copyRow(&row, m.Row)
	row.Status = uint32(core.Alive)
	n.memberships.Do(n.now, membership.Rows{Rows: []*wire.Row{&row}})
}

// copyRow copies what a row says of a member, not what is believed of it.
func copyRow(to, from *wire.Row) {
	to.Id, to.Name, to.Addr, to.Instance, to.Incarnation = from.Id, from.Name, from.Addr, from.Instance, from.Incarnation
	to.Version, to.Tags, to.Raft, to.Features = from.Version, from.Tags, from.Raft, from.Features
}

// rowChanged follows a change of the weak view.
func (n *Node) rowChanged(f membership.Changed) {
	row := f.After
	if row.Raft != 0 && !n.raftTaken(row.Raft, row.ID) {
		n.voters.byRaft[row.Raft] = row.ID
	}
	n.peerChanged(row)
	n.fitness.MembersChanged()
	n.agreeSoon()
	n.paths.RowChanged(f.Before, row)
	if row.ID == n.self.ID {
		return
	}
	if m, known := n.ledger.Directory().Member(row.ID); known && row.Status == core.Dead {
		n.sayLeft(m) // it went on for a while without knowing that it had left
	}
	if f.Before.Living() && row.Status == core.Dead && !n.paths.Bypassed(row.ID) {
		n.replogStep(replog.Died{Node: row.ID})
	}
	if f.Before.Instance != row.Instance {
		delete(n.peers, row.ID) // what an earlier run said of itself
	}
	if f.Before.ID == 0 && n.meetLater(row, f.Why) {
		return
	}
	if row.Status == core.Left {
		n.presence.Left(row.ID)
	}
	if !row.Living() {
		delete(n.unmet, row.ID)
		delete(n.refusals.asked, row.ID)
	}
	if n.unmet[row.ID] == nil && (f.Before.Status != row.Status || f.Before.Instance != row.Instance) && !n.isReplayed(row) {
		n.status.Emit("member-"+row.Status.String(), row.Name, f.Why)
	}
	if !row.Living() || row.Status == core.Suspect {
		n.work.StepDispatcher(dispatch.Lost{Node: row.ID})
	}
}

// unreachable tells of a member that does not answer and that nobody may judge.
func (n *Node) unreachable(f membership.Unreachable) {
	n.fitness.MembersChanged()
	kind := "member-unreachable"
	if f.Again {
		kind = "member-" + f.Row.Status.String()
	}
	n.status.Emit(kind, f.Row.Name, f.Why)
}

// heard follows what a heartbeat says of the log. The log asks those who have more for it:
// whoever is not in it yet as far as it is read here would answer in vain (mayBelong).
func (n *Node) heard(f membership.Heard) {
	if f.Leader != 0 && f.Term >= n.hint.Term {
		fresh := f.Leader != n.hint.ID || f.Term != n.hint.Term
		n.hint = cluster.Leader{ID: f.Leader, Term: f.Term, Heard: n.now}
		if fresh {
			n.leaderChanged()
		}
	}
	if f.Node == f.Leader && n.mayBelong(f.Node) {
		n.commit.HeardLeader(f.Leader, f.Term, f.Commit)
	}
	if n.mayBelong(f.Node) {
		heard := replog.Heard{Node: f.Node, Commit: f.Commit, Gossip: !f.Notice}
		if f.Notice && n.sendsRounds() {
			heard.NextNotice = n.notices.Received(f.Commit)
		}
		n.replogStep(heard)
	}
}

func (n *Node) loaded(f membership.Loaded) {
	p := n.peers[f.Node]
	p.Applied, p.Heard = f.Applied, n.now
	n.peers[f.Node] = p
	n.heardLoad(f.Node, f.Load)
}

// loadDatagramCame notes that a member's datagrams arrive. Of one whose engine runs,
// only the answers to heartbeats count, which show both directions. Of one in doubt,
// only acks do.
func (n *Node) loadDatagramCame(id core.NodeID, unasked bool) {
	p := n.peers[id]
	p.Datagram = n.now
	n.peers[id] = p
	if row, _ := n.membership.Table().Get(id); unasked && (row.Status != core.Alive || n.paths.LacksUDP(id)) {
		return
	}
	if !n.leading || n.view.Role(id) == "member" {
		n.paths.GotDatagram(id)
	}
}

// streamLost tells everybody whom it concerns that frames may be lost.
func (n *Node) streamLost(ev StreamLost) {
	n.paths.Trouble(ev.To, ev.Via, true)
	row, ok := n.paths.MemberAt(ev.To)
	relayWorks := ok && n.paths.Via(row.ID) != 0 && n.paths.Down(row.ID) == 0
	if ev.Via.IsValid() || relayWorks {
		// A relay's refusal says nothing of the peer, nor does the direct link while a relay reaches it.
		if via, _ := n.view.Addr(n.paths.Via(row.ID)); ok && via == ev.Via && row.Raft != 0 {
			n.replogStep(replog.Lost{Raft: row.Raft})
		}
		if !ev.Via.IsValid() {
			n.probe.StreamLost(ev.To, ev.Refused)
		}
		return
	}
	if ev.Refused {
		n.memberships.Do(n.now, membership.Refused{Addr: ev.To})
	}
	n.discover(discover.Refused{Addr: ev.To, Reason: "no answer from there"})
	if ok && row.Raft != 0 {
		if ev.Refused {
			n.refusals.seen[row.ID] = n.now
			n.paths.StreamRefused(row.ID)
		}
		n.replogStep(replog.Lost{Raft: row.Raft, Refused: ev.Refused})
	}
	n.probe.StreamLost(ev.To, ev.Refused)
}

// raftTaken says whether a raft ID is another member's, as the log knows: what a
// row says of itself does not change that.
func (n *Node) raftTaken(raft core.RaftID, by core.NodeID) bool {
	owner, known := n.voters.byRaft[raft]
	if !known || owner == by {
		return false
	}
	m, agreed := n.ledger.Directory().Member(owner)
	return agreed && core.RaftID(m.Row.Raft) == raft
}

// leaderChanged follows a new leader: whatever waits for one goes on.
func (n *Node) leaderChanged() {
	leader := n.leader()
	if leader.ID != 0 && (leader.ID != n.lastLeader.ID || leader.Term != n.lastLeader.Term) {
		n.status.LeaderChanged(leader)
		n.notices.Event("leader")
		n.fitness.LinksChanged()
		n.repeatToLeader()
	}
	n.trackOutages()
	if leader.ID != 0 {
		n.lastLeader = leader
	}
}

// repeatToLeader sends again what a new leader lacks, or what was lost on the way to it.
func (n *Node) repeatToLeader() {
	n.work.Resend()
	n.commit.Resend()
	n.locks.Resend()
}

// heardLoad takes a load report, a member's or this node's own.
func (n *Node) heardLoad(id core.NodeID, load core.Load) {
	p := n.peers[id]
	if (load.Slots == 0) != p.NoSlots() {
		n.fitness.MembersChanged()
	}
	p.Load, p.HasLoad = load, true
	n.peers[id] = p
	n.work.HandleLoad(id, load)
}

// sendLoad reports to a remote leader.
func (n *Node) sendLoad(to core.NodeID, load core.Load) {
	addr, ok := n.view.Addr(to)
	if !ok {
		return
	}
	n.membership.SetLoad(load, n.ledger.Applied())
	n.memberships.Do(n.now, membership.Report{ID: to, To: addr})
}

// isReplayed reports whether a row only repeats what the log said before it knew of this start of
// the node. The log's own event has the true time.
func (n *Node) isReplayed(row member.Row) bool {
	m, known := n.ledger.Directory().Member(row.ID)
	if !known || core.Instance(m.Row.Instance) != row.Instance || n.view.IsUp() {
		return false
	}
	return row.Status == core.Alive && m.State == directory.Up || row.Status == core.Left && m.State != directory.Up
}

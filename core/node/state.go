package node

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/clocks"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// state implements [cluster.State].
type state struct{ n *Node }

func (s state) Now() core.Instant                           { return s.n.now }
func (s state) WallOffset() time.Duration                   { return s.n.clock }
func (s state) Clock() clocks.Judgement                     { return s.n.clocks.Last() }
func (s state) Self() *cluster.Self                         { return &s.n.self.Self }
func (s state) Leader() cluster.Leader                      { return s.n.leader() }
func (s state) LastLeader() cluster.Leader                  { return s.n.lastLeader }
func (s state) Leading() bool                               { return s.n.leading }
func (s state) Log() cluster.Log                            { return s.n.replog }
func (s state) Ledger() *ledger.State                       { return s.n.ledger }
func (s state) Members() cluster.Members                    { return s.n.membership }
func (s state) Peer(id core.NodeID) cluster.Peer            { return s.n.peers[id] }
func (s state) NodeOf(raft core.RaftID) (core.NodeID, bool) { return s.n.nodeOf(raft) }
func (s state) PathDown(id core.NodeID) time.Duration       { return s.n.paths.Down(id) }
func (s state) RoundTrip() time.Duration                    { return s.n.paths.RoundTrip() }

func (s state) CountFrom(began core.Instant) core.Instant {
	return s.n.agreement.repair.CountFrom(began)
}

func (s state) Status(id core.NodeID) core.Status {
	status, _ := s.n.presence.Status(id)
	return status
}

// outlet implements [cluster.Out].
type outlet struct{ n *Node }

func (o outlet) Send(to core.NodeID, e *wire.Envelope)   { o.n.sendTo(to, e) }
func (o outlet) Answer(to core.NodeID, e *wire.Envelope) { o.n.answerTo(to, e) }
func (o outlet) Log(warn bool, text string)              { o.n.log(warn, text) }

// leader is whoever this node takes for the leader; zero when nobody. A voter
// asks its engine, everybody else goes by what heartbeats say. So does a voter whose disk
// hangs, because it cannot learn from the log that the votes have moved.
func (n *Node) leader() cluster.Leader {
	if raft, term := n.replog.Leader(); raft != 0 {
		if id, ok := n.nodeOf(raft); ok {
			return cluster.Leader{ID: id, Term: term, Heard: n.now}
		}
	}
	if n.view.Votes() && (!n.fitness.DiskHungLately() || n.hint.ID == n.self.ID) {
		return cluster.Leader{}
	}
	if row, ok := n.membership.Table().Get(n.hint.ID); !ok || !row.Living() && !n.paths.Bypassed(n.hint.ID) && !n.view.WorksWithoutUDP(n.hint.ID) {
		return cluster.Leader{}
	}
	return n.hint
}

// nodeOf finds the node that owns a raft ID.
func (n *Node) nodeOf(raft core.RaftID) (core.NodeID, bool) {
	if raft == n.self.Raft {
		return n.self.ID, true
	}
	id, ok := n.voters.byRaft[raft]
	return id, ok
}

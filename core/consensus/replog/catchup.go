package replog

import (
	"time"

	"hb/core"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
)

// A voter or learner usually takes entries from its leader. When no leader can send it what is
// committed, it pulls that as other members do, and keeps voting meanwhile.

const (
	// snapshotTicks is after how many ticks the leader repeats a snapshot message. The engine
	// would wait for the answer for ever.
	snapshotTicks = 40
	// maxSilenceTicks bounds how long an overloaded voter waits for its leader before it pulls.
	maxSilenceTicks = 100
	// heardAgain is how long a voter must have heard a leader before it says so: on a lossy
	// link it hears one now and then.
	heardAgain = time.Minute
)

// A sentSnapshot is a snapshot message that the leader has sent.
type sentSnapshot struct {
	index uint64 // of the first, which the peer may still be pulling
	ticks int    // since the last
}

// pulls reports whether this member fetches committed entries from its peers now. A voter does
// not during a vote, which the restart of its engine would spoil.
func (l *Log) pulls() bool {
	return l.engine == nil || !l.Leading() && (l.Commit() < l.follow.target || l.leaderSilent() || l.leftBehind()) &&
		l.lead.soft.RaftState != raft.StateCandidate && !l.disk.writesVote()
}

// leaderSilent reports whether no leader has sent anything for two election timeouts. This
// voter may have been removed, which no leader would tell it.
func (l *Log) leaderSilent() bool {
	return l.now.Sub(l.lead.heard) >= min(2*l.electionTimeout(), maxSilenceTicks*l.opt.Tick)
}

// leftBehind reports whether a local client is waiting, this node lacks committed entries, and the
// leader has been silent for most of an election timeout. This happens to a voter that is removed
// while it lags, because the leader stops replicating to it.
func (l *Log) leftBehind() bool {
	if !l.follow.live || l.now.Sub(l.lead.heard) < l.electionTimeout()*3/4 {
		return false
	}
	return l.follow.heard[l.peers.node(l.lead.told.Raft)] > l.tail.last()
}

// heardLeader records that there is a leader, perhaps this node.
func (l *Log) heardLeader() {
	l.lead.silent, l.lead.heard = 0, l.now
	l.election.countdown, l.election.voted, l.election.voteTime = 0, 0, 0
	if l.lead.unheard != 0 && l.now.Sub(l.lead.unheard) >= heardAgain {
		l.lead.unheard = 0
		l.notef("this voter has heard the leader for a minute again")
	}
}

// mustPull reports whether the leader's message needs entries that the leader will not send, and
// begins to pull them if so.
//
// A snapshot message has no body: one that is pulled in pieces delays no heartbeat, survives a
// broken stream, and can come from any member. The engine gets the message afterwards, to answer it.
func (l *Log) mustPull(m *raftpb.Message) bool {
	f := &l.follow
	switch snapshot := m.GetSnapshot().GetMetadata().GetIndex(); {
	case m.GetType() == raftpb.MsgSnap && snapshot > l.Commit():
		f.target, f.snapshotMsg = snapshot, m
		for _, p := range l.peers.list { // any of them may have it
			l.heard(p.Node, snapshot)
		}
	case m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > l.tail.last():
		if f.target <= l.Commit() {
			l.opt.Marks.Hit(mark.AcknowledgedEntriesLost)
			l.warnf("this voter had confirmed entry %d to the leader, but its log now ends at %d: it copies what its disk has lost", m.GetCommit(), l.tail.last())
		}
		f.target = m.GetCommit()
		if lost := (position{m.GetTerm(), m.GetCommit()}); l.doubt.held.less(lost) {
			l.doubt.held = lost
		}
	default:
		return false
	}
	l.heard(l.peers.node(core.RaftID(m.GetFrom())), f.target)
	return true
}

// checkHeartbeatCommit keeps a heartbeat from committing entries that may differ from the leader's, and
// pulls them instead. A heartbeat relies on what this voter has acknowledged, but a disk that was rolled
// back can have a former leader's entries there. A log that ends in the leader's term has none.
func (l *Log) checkHeartbeatCommit(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgHeartbeat || m.GetCommit() <= l.Commit() || l.tail.lastPosition().term == m.GetTerm() {
		return
	}
	l.follow.target = max(l.follow.target, m.GetCommit())
	l.heard(l.peers.node(core.RaftID(m.GetFrom())), m.GetCommit())
	m.Commit = new(l.Commit())
}

// answerSnapshot passes the leader's snapshot message to the engine once the log has reached it.
func (l *Log) answerSnapshot() bool {
	m := l.follow.snapshotMsg
	if m == nil || l.engine == nil || l.Commit() < m.GetSnapshot().GetMetadata().GetIndex() {
		return false
	}
	l.follow.snapshotMsg = nil
	_ = l.engine.Step(m)
	return true
}

// commitPulled raises the commit index to a position that a peer has sent. It stops the engine,
// which must not see its log change; the same Step starts another.
func (l *Log) commitPulled(at position) {
	if l.engine != nil {
		l.opt.Marks.Hit(mark.VoterCatchesUp)
		if l.leaderSilent() {
			if l.lead.unheard == 0 {
				l.notef("this voter hears no leader, but others have committed up to entry %d: it copies what it lacks", l.follow.most)
			}
			l.lead.unheard = l.now
		}
		l.stopEngine()
	}
	term, vote := l.Term(), l.state.hard.GetVote()
	if term < at.term {
		term, vote = at.term, 0
	}
	l.state.hard = hardState(term, vote, at.index)
}

// tickSnapshots has the engine repeat the snapshot messages that have had no answer.
func (l *Log) tickSnapshots() {
	for id, sent := range l.lead.snapshots { // in any order: nothing is sent here
		sent.ticks++
		l.lead.snapshots[id] = sent
		if p, ok := l.progress()[id]; !ok || p.State == tracker.StateReplicate {
			delete(l.lead.snapshots, id)
		} else if sent.ticks%snapshotTicks == 0 {
			l.opt.Marks.Hit(mark.SnapshotRetried)
			l.engine.ReportSnapshot(uint64(id), raft.SnapshotFailure)
		}
	}
}

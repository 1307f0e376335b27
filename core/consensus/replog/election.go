package replog

import (
	"time"

	"hb/core"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// fastCampaigns is how often a voter campaigns before its timeout, a tick apart: the others
// may learn of the leader's death a moment later, and refuse until then.
const fastCampaigns = 4

// overdueTicks is the longest silence of its leader that a voter waits for. The engine alone would
// wait up to nine ticks, which leaves too little of a short lease for the election.
const overdueTicks = electionTicks + 1

// An election holds what lets a voter campaign sooner than the engine's timeout when the leader
// is known to be dead, and later when disks are slow.
type election struct {
	lost      map[core.RaftID]*loss
	countdown int // ticks until the next early campaign; 0 if there is none
	campaigns int // how many of those are left

	// preVote is the latest that came while this voter still had a leader. The engine ignores
	// it then (Ongaro, section 4.2.3).
	preVote   *raftpb.Message
	preVoteAt core.Instant

	yield yield

	// These are the last terms in which a rival asked for this candidate's vote, in which such a
	// rival had the better claim, and in which a voter refused this candidate.
	rivalTerm, outrankedTerm, refusedTerm uint64

	// votersHeard is the latest instant at which a voter had heard a leader before it voted for this one.
	votersHeard core.Instant

	// These are zero while there is a leader.
	voted    core.Instant  // when this voter's last vote reached its disk
	voteTime time.Duration // the longest that a vote has taken, here or at another voter
}

// A loss is a broken stream to a peer that has sent nothing since.
type loss struct {
	at      core.Instant
	refused bool
}

// AwaitsVotes reports whether the election timer stands still: while this voter's vote is on its
// way to the disk, and then for two syncs, which the others may need for theirs. With syncs that
// outlast the timeout, each election would otherwise be cut short by the next.
func (l *Log) AwaitsVotes() bool {
	e := &l.election
	return l.lead.soft.Lead == 0 && (l.disk.writesVote() || l.now < e.voted.Add(2*min(e.voteTime, slowestSync)))
}

// streamLost handles the possible loss of messages to a peer.
func (l *Log) streamLost(ev Lost) {
	if to := l.follow.asked.to; to != 0 && to == l.peers.node(ev.Raft) {
		l.giveUpPull()
	}
	l.repeatPage(l.peers.node(ev.Raft))
	switch {
	case l.Leading():
		l.engine.ReportUnreachable(uint64(ev.Raft))
		l.engine.ReportSnapshot(uint64(ev.Raft), raft.SnapshotFailure)
	case l.engine != nil:
		l.election.lost[ev.Raft] = &loss{refused: ev.Refused, at: l.now}
		l.judgeLeader()
	}
}

// fromDeadLeader reports whether m was already under way when its sender's host refused a
// connection, and would make a dead leader the leader again. A living one repeats it within a
// tick. A later message, or one of a higher term, shows that the peer is back.
func (l *Log) fromDeadLeader(m *raftpb.Message) bool {
	from := core.RaftID(m.GetFrom())
	if loss := l.election.lost[from]; loss == nil || !loss.refused || m.GetTerm() > l.Term() || l.now.Sub(loss.at) >= l.opt.Tick {
		delete(l.election.lost, from)
		return false
	}
	return fromLeader(m)
}

// judgeLeader forgets the leader if the stream to it has broken, and its host has refused the
// connection or the failure detector has given it up. The voters then campaign in the order of
// their IDs. A false alarm does no harm: voters that still hear the leader refuse the pre-vote.
func (l *Log) judgeLeader() {
	e, leader := &l.election, core.RaftID(l.lead.soft.Lead)
	if loss := e.lost[leader]; loss == nil || leader == 0 || leader == l.opt.Self || !loss.refused && l.peers.up(leader) {
		return
	}
	_ = l.engine.ForgetLeader()
	if !isVoter(l.state.conf, l.opt.Self) {
		return
	}
	rank := len(l.votersWhere(func(id core.RaftID) bool { return id < l.opt.Self && id != leader && l.peers.up(id) }))
	e.countdown, e.campaigns = 2*rank, fastCampaigns
	l.drain()
	if m := e.preVote; m != nil && l.now.Sub(e.preVoteAt) < l.opt.Tick {
		l.opt.Marks.Hit(mark.PreVoteReplayed)
		l.received(m)
	}
	e.preVote = nil
	if rank == 0 {
		l.campaignEarly()
	}
}

// noteResignation forgets a leader that asks for a pre-vote, as one does when it has lost its quorum.
// Its old heartbeats may only just have arrived, and would otherwise delay the election.
func (l *Log) noteResignation(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgPreVote && m.GetFrom() == l.lead.soft.Lead && m.GetTerm() > l.Term() {
		_ = l.engine.ForgetLeader()
		l.drain()
		if isVoter(l.state.conf, l.opt.Self) { // campaign, too, in case the reply to the former leader is lost
			l.election.countdown = 2
			l.election.campaigns = 1
		}
	}
}

// preVoteAsked keeps a pre-vote that came too early. A voter that waits for its turn campaigns
// at once if the candidate's log is behind its own.
func (l *Log) preVoteAsked(m *raftpb.Message) {
	e := &l.election
	if l.lead.soft.Lead != 0 {
		e.preVote, e.preVoteAt = m, l.now
	} else if e.countdown > 0 && (position{m.GetLogTerm(), m.GetIndex()}).less(l.tail.lastPosition()) {
		l.campaignEarly()
	}
}

// voteAsked notes a rival.
func (l *Log) voteAsked(m *raftpb.Message) {
	if l.lead.soft.RaftState != raft.StateCandidate || m.GetTerm() != l.Term() {
		return
	}
	l.election.rivalTerm = l.Term()
	if l.outranks(m) {
		l.election.outrankedTerm = l.Term()
	}
	l.scheduleTieBreak()
}

// voteAnswered measures how long votes take, and notes a refusal or the voter's silence.
func (l *Log) voteAnswered(m *raftpb.Message) {
	l.noteSilence(m)
	e := &l.election
	if e.voted != 0 {
		e.voteTime = max(e.voteTime, l.now.Sub(e.voted))
	}
	if m.GetReject() && m.GetTerm() == l.Term() {
		e.refusedTerm = l.Term()
		l.scheduleTieBreak()
	}
}

// scheduleTieBreak makes the best candidate of a split vote campaign again at the next tick,
// which AwaitsVotes delays until the other votes are overdue.
func (l *Log) scheduleTieBreak() {
	if l.breaksTie() {
		l.election.countdown, l.election.campaigns = 1, 1
	}
}

// breaksTie reports whether the vote is split, and this candidate has the best claim.
func (l *Log) breaksTie() bool {
	e, term := &l.election, l.Term()
	return e.rivalTerm == term && e.refusedTerm == term && e.outrankedTerm != term
}

// campaignIfOverdue cuts the engine's random timeout short after a leader has fallen silent.
func (l *Log) campaignIfOverdue() {
	follows := l.lead.soft.Lead != 0 && isVoter(l.state.conf, l.opt.Self)
	if follows && l.lead.silent == overdueTicks && !l.doubts() {
		_ = l.engine.Campaign()
	}
}

func (l *Log) tickElection() {
	l.tickYield()
	if e := &l.election; e.countdown > 0 {
		if e.countdown--; e.countdown == 0 {
			l.campaignEarly()
		}
	}
}

func (l *Log) campaignEarly() {
	l.drain()
	e := &l.election
	collectsVotes := l.lead.soft.RaftState == raft.StateCandidate && !l.breaksTie()
	if l.lead.soft.Lead != 0 || l.doubts() || collectsVotes || e.campaigns == 0 {
		return
	}
	l.opt.Marks.Hit(mark.FastElection)
	e.campaigns--
	e.countdown = 1
	_ = l.engine.Campaign()
}

// campaignAlone makes an only voter the leader without waiting.
func (l *Log) campaignAlone() bool {
	if l.engine == nil || !onlyVoter(l.state.conf, l.opt.Self) || l.doubts() || l.lead.soft.RaftState != raft.StateFollower {
		return false
	}
	_ = l.engine.Campaign()
	return l.engine.HasReady()
}

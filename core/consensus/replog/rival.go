package replog

import (
	"hb/core"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// Two voters that campaign within a round trip of each other grant each other's pre-votes, and
// then split the vote. On long links and busy machines that is common, and the second election
// outlasts a short lease. So the one with the worse claim waits for the other's vote request.

// yieldTicks is for how many ticks it waits, since the rival may be unable to win.
const yieldTicks = 3

// A yield is such a wait.
type yield struct {
	ticks  int               // that are left; 0 if this voter does not wait
	grants []*raftpb.Message // the pre-votes that it has got meanwhile
}

// outranks reports whether the sender of a request for a vote or pre-vote has a better claim than
// this voter: the longer log, and then the lower ID.
func (l *Log) outranks(request *raftpb.Message) bool {
	own := l.tail.lastPosition()
	rival := position{request.GetLogTerm(), request.GetIndex()}
	return own.less(rival) || own == rival && core.RaftID(request.GetFrom()) < l.opt.Self
}

// yieldTo begins the wait if a request for a pre-vote comes from a better rival.
func (l *Log) yieldTo(request *raftpb.Message) {
	rival := l.lead.soft.RaftState == raft.StatePreCandidate && request.GetTerm() > l.Term()
	if y := &l.election.yield; rival && y.ticks == 0 && l.outranks(request) {
		y.ticks = yieldTicks
	}
}

// yieldTakes keeps a granted pre-vote from the engine during the wait, and reports whether it did.
func (l *Log) yieldTakes(m *raftpb.Message) bool {
	y := &l.election.yield
	if y.ticks == 0 || m.GetType() != raftpb.MsgPreVoteResp || m.GetReject() {
		return false
	}
	y.grants = append(y.grants, m)
	return true
}

// tickYield ends the wait when its time is over. To the engine, the pre-votes have merely been slow.
func (l *Log) tickYield() {
	y := &l.election.yield
	if y.ticks > 1 {
		y.ticks--
		return
	}
	for _, m := range y.grants {
		_ = l.engine.Step(m)
	}
	*y = yield{}
}

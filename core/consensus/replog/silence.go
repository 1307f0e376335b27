package replog

import "hb/core"

// A follower reports its leader as Silent after leaderSilentTicks, which is before any election.
// A leader waits for longer, because a heartbeat and its answer can each be lost or late.
const (
	leaderSilentTicks = electionTicks - 1
	voterSilentTicks  = electionTicks
)

// reportSilentLeader is called on a follower after each tick of the engine.
func (l *Log) reportSilentLeader() {
	if leader := l.lead.told.Raft; leader != 0 && l.lead.silent == leaderSilentTicks {
		l.emit(Silent{Raft: leader})
	}
}

// reportSilentVoters is called on the leader after each tick of the engine.
func (l *Log) reportSilentVoters() {
	for _, voter := range l.state.conf.GetVoters() {
		id := core.RaftID(voter)
		l.lead.unanswered[id]++
		if id != l.opt.Self && l.lead.unanswered[id] == voterSilentTicks {
			l.emit(Silent{Raft: id})
		}
	}
}

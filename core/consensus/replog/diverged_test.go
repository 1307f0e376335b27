package replog

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// leaderAndFollower returns two of three voters that have committed the same entries.
func leaderAndFollower(t *testing.T) (leader, follower *site) {
	t.Helper()
	w := newWorld(t, 1)
	w.cluster(3)
	w.commit("x")
	w.until("all have it", 10*time.Second, w.level)
	leader = w.leader()
	follower = w.sites[slices.IndexFunc(w.sites, func(s *site) bool { return s != leader })]
	return leader, follower
}

func TestAnAppendThatContradictsACommitIsReported(t *testing.T) {
	leader, voter := leaderAndFollower(t)
	l := voter.log
	term, index := l.Term(), l.Commit()
	for _, logTerm := range []uint64{term, term + 1} {
		l.out = nil
		l.received(&raftpb.Message{
			Type: raftpb.MsgApp.Enum(), From: new(uint64(leader.raft)), To: new(uint64(voter.raft)),
			Term: &logTerm, LogTerm: &logTerm, Index: &index,
		})
		got := slices.Contains(l.out, Effect(Diverged{Leader: leader.raft, Index: index}))
		if want := logTerm != term; got != want {
			t.Errorf("committed in term %d, the leader has term %d: diverged = %t, want %t", term, logTerm, got, want)
		}
	}
}

// This is what a voter sees if its disk is rolled back to before the next leader replaced its last entry.
func TestAHeartbeatCommitsNoEntryOfAFormerLeader(t *testing.T) {
	leader, voter := leaderAndFollower(t)
	l := voter.log
	from := uint64(leader.raft)
	to := uint64(voter.raft)
	term := l.Term()
	commit := l.Commit()
	l.Step(l.now, Received{Msg: &raftpb.Message{
		Type: raftpb.MsgApp.Enum(), From: &from, To: &to, Term: &term, LogTerm: &term, Index: &commit,
		Entries: []*raftpb.Entry{{Term: &term, Index: new(commit + 1), Data: []byte("stale")}},
	}})
	effects := l.Step(l.now, Received{Msg: &raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), From: &from, To: &to, Term: new(term + 1), Commit: new(commit + 1),
	}})
	if l.Commit() != commit {
		t.Errorf("the commit index is %d, want %d", l.Commit(), commit)
	}
	pulls := slices.ContainsFunc(effects, func(e Effect) bool {
		pull, ok := e.(Pull)
		return ok && pull.Pull.From == commit+1
	})
	if !pulls {
		t.Errorf("got the effects %v, want a pull of entry %d", effects, commit+1)
	}
}

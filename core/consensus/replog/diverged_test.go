package replog

import (
	"slices"
	"testing"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

func TestAnAppendThatContradictsACommitIsReported(t *testing.T) {
	w := newWorld(t, 1)
	w.cluster(3)
	w.commit("x")
	w.until("all have it", 10*time.Second, w.level)
	leader := w.leader()
	voter := w.sites[slices.IndexFunc(w.sites, func(s *site) bool { return s != leader })]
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

package replog

import (
	"testing"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// The rival hears nobody, and asks for pre-votes whenever that makes another voter yield.
func TestARivalThatCannotWinDelaysAnElectionBriefly(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, seed)
		w.cluster(3)
		w.run(time.Second)
		rival := w.sites[0]
		last := rival.log.tail.lastPosition()
		w.crash(rival, false)
		w.until("a leader", (overdueTicks+yieldTicks+3)*DefaultTick, func() bool {
			for _, s := range w.sites[1:] {
				if s.log.lead.soft.RaftState == raft.StatePreCandidate && s.log.election.yield.ticks == 0 {
					w.step(s, Received{&raftpb.Message{
						Type: raftpb.MsgPreVote.Enum(), From: new(uint64(rival.raft)), To: new(uint64(s.raft)),
						Term: new(s.log.Term() + 1), LogTerm: &last.term, Index: &last.index,
					}})
				}
			}
			return w.leader() != nil
		})
	}
}

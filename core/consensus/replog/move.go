package replog

import (
	"time"

	"hb/core"
	"hb/core/consensus/placement"

	"go.etcd.io/raft/v3/raftpb"
)

// slowMovePause is for how much longer than otherwise a member that did not catch up is passed
// over for a move that can wait.
const slowMovePause = 10 * time.Minute

// saferMove returns the move of a vote that package placement proposes now. There is none until
// the leader and the voters have been the same for the time steady, which is also how long
// a member must have been up.
func (v *voters) saferMove(p *peers, conf *raftpb.ConfState, self core.RaftID, now core.Instant, steady time.Duration) placement.Move {
	if !p.varied || now.Sub(v.changed) < steady {
		return placement.Move{}
	}
	members, voting := make([]placement.Member, 0, len(p.list)), 0
	for _, peer := range p.list {
		m := placement.Member{
			ID: peer.Raft, Zone: peer.Zone, Transient: peer.Transient, Voter: isVoter(conf, peer.Raft), Leader: peer.Raft == self,
			Healthy: peer.Raft != 0 && !peer.Impaired && p.lasted(peer.Raft, true, now) >= steady,
		}
		if m.Voter {
			voting++
			m.Fixed = peer.Wish == WishVote
		} else {
			slow, was := v.slow[peer.Raft]
			m.Fixed = peer.Wish >= WishYield || was && now < slow.Add(slowMovePause)
		}
		members = append(members, m)
	}
	if voting != len(conf.GetVoters()) { // the directory lacks a voter
		return placement.Move{}
	}
	return placement.Next(members)
}

// moveReason says why a vote moves.
func moveReason(m placement.Move) string {
	if m.From.Transient && !m.To.Transient {
		return "it comes and goes"
	}
	return "zone " + m.From.Zone + " has more voters than zone " + m.To.Zone
}

package replog

import (
	"hb/core"
	"hb/core/consensus/placement"
	"hb/core/machinekit/mark"

	"go.etcd.io/raft/v3/raftpb"
)

// voters carries out what package placement decides, one change at a time.
type voters struct {
	*placement.Controller
	due     bool   // the controller must be asked
	barrier uint64 // no change before this index is applied
}

// begin prepares a new leader. It waits for a tick, by when the caller has passed on the
// directory of the entries that were just applied.
func (v *voters) begin(last uint64, now core.Instant) {
	v.due, v.barrier = false, last
	v.Led(now)
}

// manageVoters takes the next step towards the wanted voters, and reports whether the engine
// has something to do.
func (l *Log) manageVoters() bool {
	v := &l.voters
	if !v.due || l.lead.ready == 0 || l.state.applied < v.barrier || l.HandsOver() {
		return false
	}
	v.due = false
	if l.Joint() {
		// The engine proposes to leave by itself, but drops that during a transfer, and then
		// waits for the next entry.
		return l.state.applied == l.tail.last() && l.change(placement.Action{})
	}
	a := v.Step(l.now, l.raftState())
	for _, name := range a.Stuck {
		l.opt.Marks.Hit(mark.LearnerStuck)
		l.warnf("member %s is too slow to catch up with the log: another may become a voter instead", name)
	}
	if a.Probe {
		return l.engine.Propose(nil) == nil
	}
	if a.HandOver != 0 {
		l.opt.Marks.Hit(mark.LeaderGivesUpVote)
		l.notef("the leader of term %d hands over so that its vote can move", l.Term())
		l.transfer(a.HandOver)
		return l.engine.HasReady()
	}
	return len(a.Learn)+len(a.Add)+len(a.Remove) > 0 && l.change(a)
}

// change proposes a configuration change. An empty one leaves a joint configuration.
func (l *Log) change(a placement.Action) bool {
	cc := &raftpb.ConfChangeV2{}
	include := func(t raftpb.ConfChangeType, ids []core.RaftID) {
		for _, id := range ids {
			cc.Changes = append(cc.Changes, &raftpb.ConfChangeSingle{Type: t.Enum(), NodeId: (*uint64)(&id)})
		}
	}
	include(raftpb.ConfChangeAddLearnerNode, a.Learn)
	include(raftpb.ConfChangeAddNode, a.Add)
	include(raftpb.ConfChangeRemoveNode, a.Remove)
	if len(a.Moves) > 0 && l.opt.Annotate != nil {
		cc.Context = l.opt.Annotate(a.Moves)
	}
	if l.engine.ProposeConfChange(cc) != nil {
		return false
	}
	for _, m := range a.Moves {
		l.notef("%s", m.Text)
	}
	l.voters.barrier = l.tail.last() + 1
	return true
}

func (l *Log) raftState() placement.Raft {
	r := placement.Raft{Voters: l.Voters(), Learners: learnersOf(l.state.conf), Last: l.tail.last(), Match: map[core.RaftID]uint64{}}
	for id, p := range l.progress() { // in any order: into a map
		r.Match[id] = p.Match
	}
	return r
}

// Standings returns what this leader knows and plans of each member's vote, or nil if this
// node does not lead.
func (l *Log) Standings() []placement.Standing {
	if !l.Leading() {
		return nil
	}
	return l.voters.Standings(l.now, l.raftState())
}

// Settled reports whether this node leads and plans no change of the voters.
func (l *Log) Settled() bool {
	return l.lead.ready != 0 && !l.Joint() && l.voters.Settled(l.now, l.raftState())
}

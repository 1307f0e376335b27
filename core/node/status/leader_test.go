package status

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

func TestALeaderIsConfirmedOnlyByAQuorum(t *testing.T) {
	f := newFixture(t)
	if v := answer[cluster.LeaderView](t, f, f.ask(GetLeader{})); v.Name != "n1" || !v.Confirmed {
		t.Errorf("leader %+v", v)
	}
	f.NoQuorum = true
	if v := answer[cluster.LeaderView](t, f, f.ask(GetLeader{Stale: true})); v.Name != "n1" || v.Confirmed {
		t.Errorf("stale leader %+v", v)
	}
	id := f.ask(GetLeader{})
	f.Pass(2 * time.Second)
	if fault := answer[*core.Fault](t, f, id); fault.Code != core.CodeNoQuorum {
		t.Errorf("fault %v", fault)
	}
}

func TestNoQuorumNamesTheCause(t *testing.T) {
	for want, change := range map[string]func(*fixture){
		"not in a cluster yet":  func(f *fixture) { f.Self.Joined = false },
		"no quorum confirms it": func(f *fixture) { f.PathDown[2] = time.Minute },
		"needs 2 of the 3 voters, and n2 and n3 do not answer": func(f *fixture) {
			f.PathDown[2], f.PathDown[3] = time.Minute, time.Minute
		},
		"and n3 has lost its log, and n2 does not answer": func(f *fixture) {
			f.PathDown[2], f.log.void = time.Minute, []core.RaftID{3}
		},
		"the last write of n1, and only n2 could say": func(f *fixture) {
			f.PathDown[2], f.log.doubtful, f.log.witnesses = time.Minute, []core.RaftID{1}, f.Voters
		},
	} {
		f := newFixture(t)
		f.Leader = 0
		change(f)
		if !strings.Contains(f.part.NoQuorum().Message, want) {
			t.Errorf("%q lacks %q", f.part.NoQuorum().Message, want)
		}
	}
}

func TestALateAnswerOfTheOnlyVoterIsNoLostQuorum(t *testing.T) {
	f := newFixture(t)
	f.Leader = 2
	f.Voters = []core.RaftID{2}
	if got, want := f.part.NoQuorum().Message, "the leader's answer is late"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func (f *fixture) kill(ids ...core.NodeID) {
	for _, id := range ids {
		row := parttest.Row(id)
		row.Status = core.Dead
		f.Table.Merge(f.Now, member.Evidence{Row: row})
	}
}

func TestRecoveryIsAdvisedOnlyIfVotersMayBeGone(t *testing.T) {
	f := newFixture(t)
	f.Leader, f.PathDown[2], f.PathDown[3] = 0, time.Minute, time.Minute
	for dead, want := range []bool{false, false, true} {
		f.kill([]core.NodeID{2, 3}[:dead]...)
		if hint := f.part.NoQuorum().Hint; strings.Contains(hint, "hb recover") != want {
			t.Errorf("with %d dead voters the hint is %q", dead, hint)
		}
	}
}

func TestAMemberWithoutAVoteSeesTheQuorumGo(t *testing.T) {
	f := newFixture(t)
	f.Leader, f.Voters = 2, []core.RaftID{2, 3, 4}
	f.kill(3)
	if v := answer[View](t, f, f.ask(Get{})); v.Leader.ID != 2 {
		t.Errorf("with two of three voters: %+v", v)
	}
	f.kill(4)
	f.links = []*wire.BrokenLink{{A: 1, B: 2}} // which explains no death
	if v := answer[View](t, f, f.ask(Get{})); v.Leader.ID != 0 || v.Health != "no-quorum" || !strings.Contains(v.NoLeaderReason, "n3 and n4") {
		t.Errorf("with one of three voters: %+v", v)
	}
}

package status

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/cluster"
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
		if change(f); !strings.Contains(f.part.NoQuorum().Message, want) {
			t.Errorf("%q lacks %q", f.part.NoQuorum().Message, want)
		}
	}
}


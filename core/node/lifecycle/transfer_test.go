package lifecycle

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/links/clocks"
	"hb/core/node/cluster"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

func TestTheSuccessorIsTheFitVoterThatHasAppliedMost(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*fixture)
		want   core.RaftID
	}{
		{"all fit", func(*fixture) {}, 3},
		{"drained", func(f *fixture) { f.Apply(drainCommand(3, true, false)) }, 2},
		{"no path", func(f *fixture) { f.PathDown[3] = time.Minute }, 2},
		{"wrong clock", func(f *fixture) { f.Clock.Skews = []clocks.Skew{{Node: 3}} }, 2},
		{"no clock is known to be right", func(f *fixture) { f.Clock.Verdict = clocks.Wrong }, 0},
	} {
		f := newFixture(4, 1)
		f.Peers[2], f.Peers[3], f.Peers[4] = cluster.Peer{Applied: 5}, cluster.Peer{Applied: 6}, cluster.Peer{Applied: 7}
		test.change(f)
		if f.part.Successor(1) != test.want {
			t.Errorf("%s: successor %v, want %v", test.name, f.part.Successor(1), test.want)
		}
	}
}

func TestALeaderWithAWrongClockStepsAside(t *testing.T) {
	f := newFixture(3, 1)
	f.Clock.Verdict, f.Clock.Heirs = clocks.Wrong, []core.NodeID{3}
	f.Settle()
	f.wantCalls(t, "hand over 3")
}

func TestATransferIsAnsweredWithTheNextLeader(t *testing.T) {
	f := newFixture(3, 1)
	id := f.ask(TransferLeader{To: 3})
	f.wantCalls(t, "hand over 3")
	f.wantAnswer(t, id, "open")
	f.Leader = 3
	f.Settle()
	if body, _ := f.Answer(id); body != f.View.DescribeLeader(3, f.Term) {
		t.Errorf("answer %+v", body)
	}
}

func TestAFollowerForwardsATransferAndGivesUp(t *testing.T) {
	f := newFixture(3, 2)
	id := f.ask(TransferLeader{To: 3})
	if sent := parttest.Sent[*wire.Envelope_Transfer](f.Cluster); len(sent) != 1 || sent[0].To != 2 || sent[0].GetTransfer().To != 3 {
		t.Errorf("sent %v", sent)
	}
	f.Pass(transferTimeout)
	f.wantAnswer(t, id, "the leader did not change within 5s")
}

func TestATransferToAMemberThatCannotLeadIsRefused(t *testing.T) {
	f := newFixture(4, 1)
	f.PathDown[2] = time.Minute
	f.Apply(drainCommand(3, true, false))
	for to, want := range []string{"the other voters are down or drained", "ok", "n2 does not answer", "n3 is drained", "n4 is not a voter"} {
		f.wantAnswer(t, f.ask(TransferLeader{To: core.NodeID(to)}), want)
	}
	f.Voters = f.Voters[:1]
	f.wantAnswer(t, f.ask(TransferLeader{}), "n1 is the only voter")
	f.Leader = 0
	f.wantAnswer(t, f.ask(TransferLeader{}), "no quorum")
	f.wantCalls(t)
}

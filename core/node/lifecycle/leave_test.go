package lifecycle

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership/member"
	"hb/core/node/commit"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

func TestALeaveGivesUpTasksAndVoteBeforeMembership(t *testing.T) {
	f := newFixture(3, 2)
	f.busy = true
	id := f.ask(Leave{})
	f.commitSent()
	if len(f.Committed) != 0 {
		t.Fatalf("committed %v while tasks run", f.Committed)
	}
	f.busy = false
	f.commitSent()
	if m := f.member(1); directory.Vote(m.Vote) != directory.VoteNever || m.State != directory.Up {
		t.Fatalf("while it votes: %v", m)
	}
	f.Voters = []core.RaftID{2, 3}
	f.commitSent()
	if f.member(1).State != directory.Left {
		t.Fatalf("without its vote: %v", f.member(1))
	}
	f.wantAnswer(t, id, "open")
	f.part.LeaveAnnounced()
	f.Settle()
	f.wantAnswer(t, id, "ok")
	f.wantCalls(t, "announce", "set aside")
	if !f.stopped {
		t.Error("the node has not stopped")
	}
}

func TestALeaveEndsAlthoughTheNodeWasGivenAVoteMeanwhile(t *testing.T) {
	f := newFixture(4, 2)
	f.Voters = []core.RaftID{2, 3, 4}
	f.ask(Leave{})
	f.Voters = append(f.Voters, 1)
	f.commitSent()
	if f.member(1).State != directory.Left {
		t.Fatalf("it has not left: %v", f.member(1))
	}
	f.wantCalls(t)
	f.Pass(removalLimit + leaveRetry)
	f.wantCalls(t, "announce")
}

func TestALeaveWaitsForReadersOfResults(t *testing.T) {
	f := newFixture(3, 2)
	f.wantAnswer(t, f.ask(ResultsRead{}), "ok")
	f.ask(Leave{})
	f.commitSent()
	if len(f.Committed) != 0 || f.part.Next() != f.Now.Add(time.Second) {
		t.Fatalf("while results are read: committed %v, next step at %v", f.Committed, f.part.Next())
	}
	f.Pass(time.Second)
	f.commitSent()
	if directory.Vote(f.member(1).Vote) != directory.VoteNever {
		t.Errorf("afterwards: %v", f.member(1))
	}
}

func TestALeaveIsRefused(t *testing.T) {
	f := newFixture(1, 1)
	f.wantAnswer(t, f.ask(Leave{}), "this node is the last voter")
	f.Table.Merge(f.Now, member.Evidence{Row: parttest.Row(2)}) // has just joined
	f.wantAnswer(t, f.ask(Leave{}), "open")
	f.wantAnswer(t, f.ask(Leave{}), "already leaving")
	f.Self.Joined = false
	f.wantAnswer(t, f.ask(Leave{}), "not in a cluster")
}

func TestALeaveProposesNothingWithoutAQuorum(t *testing.T) {
	f := newFixture(3, 2)
	f.ask(Leave{})
	f.Pass(10 * time.Second)
	if sent := parttest.Sent[*wire.Envelope_Propose](f.Cluster); len(sent) != 0 {
		t.Errorf("proposed %v", sent)
	}
}

func TestACancelledLeaveRestoresTheVote(t *testing.T) {
	f := newFixture(3, 2)
	f.part.proposeVote(directory.VoteWanted, func(commit.Result) {})
	f.commitSent()
	id := f.ask(Leave{})
	f.commitSent()
	f.Clients.Cancel(id)
	f.Pass(2 * commit.ProposeLimit)
	f.Frames = nil // lost
	f.Pass(2 * time.Second)
	f.commitSent()
	if vote := directory.Vote(f.member(1).Vote); vote != directory.VoteWanted || f.part.Leaving() {
		t.Errorf("vote %v, leaving: %t", vote, f.part.Leaving())
	}
}

func TestAnIrrevocableLeaveCompletesWithoutItsClient(t *testing.T) {
	f := newFixture(4, 2)
	f.Voters = []core.RaftID{2, 3, 4}
	id := f.ask(Leave{})
	if f.part.ConfirmLeft() {
		t.Error("a leave is confirmed before it was proposed")
	}
	f.Commit.HandleReadIndexed(&wire.ReadIndexed{Id: f.Frames[0].GetReadIndex().Id, Index: 1, Term: 1, Leader: 2})
	f.Clients.Cancel(id)
	if !f.part.ConfirmLeft() {
		t.Fatal("the leave was undone")
	}
	f.Settle()
	f.part.LeaveAnnounced()
	f.Settle()
	f.wantCalls(t, "announce", "set aside")
}

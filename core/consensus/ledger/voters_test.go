package ledger

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

func setVoters(n uint32) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetVoters{SetVoters: &wire.SetVoters{Target: n}}}
}

func setVote(node uint64, v directory.Vote) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: node, Vote: uint32(v)}}}
}

func forget(node uint64, instance uint32, force bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: node, Instance: instance, Force: force}}}
}

func TestThreeVoteUnlessTheLogSaysOtherwise(t *testing.T) {
	b := newBook(t)
	if b.directory.Voters() != 3 {
		t.Fatalf("%d shall vote", b.directory.Voters())
	}
	for _, n := range []uint32{0, 2, 4, 6, 8, 9} {
		b.no(core.CodeBadInput, setVoters(n))
	}
	for _, n := range []uint32{1, 5, 7, 3} {
		b.yes(setVoters(n))
		if again, err := Decode(b.Encode()); err != nil || b.directory.Voters() != int(n) || again.directory.Voters() != int(n) {
			t.Fatalf("%d and %v after %d was set (%v)", b.directory.Voters(), again, n, err)
		}
	}
}

func TestAWishAboutAVoteLastsUntilTheMemberLeaves(t *testing.T) {
	b := newBook(t)
	b.up(2)
	b.yes(setVote(1, directory.VoteWanted))
	b.yes(setVote(2, directory.VoteUnwanted))
	b.yes(down("crash", 1, 1))
	b.yes(up(row(1, 2)))
	if v := b.directory.VoteOf(1); v != directory.VoteWanted || v.String() != "promoted" {
		t.Fatalf("after a restart it is %v", v)
	}
	b.yes(setVote(2, directory.VoteAuto))
	if v := b.directory.VoteOf(2); v != directory.VoteAuto {
		t.Fatalf("it is %v", v)
	}
	b.yes(down("left", 1, 2))
	if v := b.directory.VoteOf(1); v != directory.VoteAuto {
		t.Fatalf("it left, and is still %v", v)
	}
	b.no(core.CodeUnheard, setVote(1, directory.VoteWanted))
	b.no(core.CodeUnheard, setVote(9, directory.VoteWanted))
	b.no(core.CodeBadInput, setVote(2, directory.VoteNever+1))
}

func TestNoMoreMembersArePromotedThanThereArePlaces(t *testing.T) {
	b := newBook(t)
	b.up(4)
	for n := range uint64(3) {
		b.yes(setVote(n+1, directory.VoteWanted))
	}
	b.no(core.CodeNo, setVote(4, directory.VoteWanted))
	b.yes(setVote(1, directory.VoteWanted)) // it is so already
	b.yes(setVote(2, directory.VoteUnwanted))
	b.yes(setVote(4, directory.VoteWanted))
	b.yes(setVoters(5))
	b.yes(setVote(2, directory.VoteWanted))
}

func TestAForgottenMemberNeverComesBack(t *testing.T) {
	b := newBook(t)
	gone := row(1, 3)
	gone.Raft = 77
	b.yes(up(gone))
	b.no(core.CodeNo, forget(1, 3, false))
	b.yes(down("crash", 1, 3))
	b.no(core.CodeBusy, forget(1, 2, false))
	b.no(core.CodeUnheard, forget(5, 1, true))
	o := b.yes(forget(1, 3, false))
	if len(o.Members) != 1 || o.Members[0].State != directory.Left || len(o.Events) != 1 || o.Events[0].Detail != "forgotten" {
		t.Fatalf("%v %v", o.Members, o.Events)
	}
	b.yes(forget(1, 3, false)) // again is no harm
	back := row(1, 9)
	b.no(core.CodeBadInput, up(back))
	stolen := row(2, 1)
	stolen.Raft = 77
	b.no(core.CodeBadInput, up(stolen))
	b.yes(up(&wire.Row{Id: 4, Name: gone.Name, Addr: gone.Addr, Instance: 1, Raft: 78})) // its name is free
	again, err := Decode(b.Encode())
	if err != nil {
		t.Fatal(err)
	}
	if g, ok := again.directory.Forgotten(1); !ok || g.Raft != 77 || g.Name != gone.Name {
		t.Fatalf("a copy forgets %v", g)
	}
}

func TestALiveMemberIsForgottenByForceOnly(t *testing.T) {
	b := newBook(t)
	b.up(1)
	b.no(core.CodeNo, forget(1, 1, false))
	b.yes(forget(1, 1, true))
	b.wantMember(1, directory.Left, 1)
}

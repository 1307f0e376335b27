package ledger

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// passing is a cluster with a token for machines that come and go, by which the members 2 and
// 3 have joined: they are forgotten after a minute.
func passing(t *testing.T) *book {
	b := trusted(t)
	b.features = core.FeaturesNow
	c := makeToken(1, time.Hour, 0)
	c.GetCreateToken().ForgetAfterNanos = int64(time.Minute)
	b.yes(c)
	for id, name := range map[uint64]string{2: "b", 3: "c"} {
		b.yes(admitting(1, id, name))
		b.yes(coming(id, name))
	}
	return b
}

func lapsed(id uint64) *wire.Command {
	return &wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: id, Instance: 1, Lapsed: true}}}
}

func (b *book) later(d time.Duration) { b.now += int64(d) }

func TestWhoIsDownForLongEnoughIsForgottenAndTheTokenLivesOn(t *testing.T) {
	b := passing(t)
	b.yes(down(Crash, 2, 1))
	b.later(57 * time.Second)
	b.no(core.CodeNo, lapsed(2))
	b.later(2 * time.Second)
	b.yes(lapsed(2))
	if _, gone := b.directory.Forgotten(2); !gone {
		t.Error("it is not forgotten")
	}
	b.yes(admitting(1, 4, "b")) // the next, under the same name
	if b.used(1) != 3 || b.authority.Token(tokenID(1)).Revoked {
		t.Errorf("the token is %v", b.authority.Token(tokenID(1)))
	}
	b.no(core.CodeBadInput, admitting(1, 2, "b")) // its ID is void
}

func TestNobodyIsForgottenWhoIsUpOrWasBackOrVotesOnWishOrCameByAnotherToken(t *testing.T) {
	b := passing(t)
	b.later(time.Hour)
	b.no(core.CodeNo, lapsed(2))
	b.yes(down(Crash, 2, 1))
	b.later(time.Hour)
	b.yes(coming(2, "b")) // nobody has proposed it in time: it is back
	b.no(core.CodeNo, lapsed(2))

	b.yes(&wire.Command{Body: &wire.Command_SetVote{SetVote: &wire.SetVote{Node: 3, Vote: uint32(directory.VoteWanted)}}})
	b.yes(down(Crash, 3, 1))
	b.later(time.Hour)
	b.no(core.CodeNo, lapsed(3))

	b.yes(down(Crash, 1, 1)) // the founder
	b.later(time.Hour)
	b.no(core.CodeNo, lapsed(1))
	b.no(core.CodeUnheard, lapsed(9))
}

func TestATokenForgetsNobodyTooSoonNorBeforeAllMembersKnowThat(t *testing.T) {
	b := trusted(t)
	b.features = core.FeaturesNow
	c := makeToken(1, time.Hour, 0)
	for _, after := range []time.Duration{-1, authority.LeastForgetAfter - 1, authority.MaxTokenLife + 1} {
		c.GetCreateToken().ForgetAfterNanos = int64(after)
		b.no(core.CodeBadInput, c)
	}
	c.GetCreateToken().ForgetAfterNanos = int64(authority.LeastForgetAfter)
	b.features = core.FeaturesLapse - 1
	b.no(core.CodeBusy, c)
}

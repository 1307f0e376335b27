package locktable

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// as applies a command of an ordinary user, which must be accepted.
func (b *book) as(user string, c *wire.AcquireLock) {
	b.Helper()
	b.user = user
	b.yes(c)
	b.user = ""
}

// heldBySue has the lock db held by a session of sue on member 1.
func heldBySue(t *testing.T, holder *wire.AcquireLock) *book {
	b := newBook(t)
	b.features = core.FeaturesNow
	b.as("sue", holder)
	return b
}

func TestAStrangerGetsALockInItsTurn(t *testing.T) {
	b := heldBySue(t, acquire("db", 1, 1, true))
	b.as("sam", acquire("db", 2, 2, true))
	b.as("sue", acquire("db", 3, 3, true))
	b.yes(release(1))
	b.wantHolders("db", "2:+ 3:-")
}

func TestOnlyAForcedMoveGoesToAStranger(t *testing.T) {
	b := heldBySue(t, acquire("db", 1, 1, true))
	b.as("sue", acquire("db", 3, 3, true))
	b.as("sam", acquire("db", 2, 2, true))
	b.no(core.CodeNo, move(&wire.MoveLock{Node: 2}))
	b.yes(move(&wire.MoveLock{Node: 2, Force: true}))
	b.yes(release(1))
	b.wantHolders("db", "2:+ 3:-")
}

func TestAMovePassesOverAStrangerOnItsMember(t *testing.T) {
	for _, user := range []string{"sue", ""} {
		b := heldBySue(t, acquire("db", 1, 1, true))
		b.as("sam", acquire("db", 2, 2, true))
		b.as(user, acquire("db", 3, 2, true))
		b.yes(move(&wire.MoveLock{Node: 2}))
		b.yes(release(1))
		b.wantHolders("db", "3:+ 2:-")
	}
}

func TestAStrangerHasNoSayInReadiness(t *testing.T) {
	b := heldBySue(t, standBy(1, 1))
	b.as("sam", standBy(2, 2))
	b.as("sam", standBy(3, 3))
	b.as("sam", standBy(4, 3))
	b.as("sue", standBy(5, 3))
	b.yes(ready(2, b.fence(1), true))
	b.yes(ready(3, b.fence(1), true))
	b.yes(&wire.ReleaseLock{Session: standBy(3, 3).Session, Node: 3})
	if got := b.find("db").Succession.Ready; len(got) != 1 || got[0] != 3 {
		t.Errorf("the ready members are %v, want only 3", got)
	}
	b.yes(release(1))
	b.wantHolders("db", "5:+ 2:- 4:-")
}

func TestAStrangerStartsASuccessionOnlyOnceItHolds(t *testing.T) {
	b := heldBySue(t, acquire("db", 1, 1, true))
	b.as("sue", acquire("db", 2, 2, true))
	b.as("sam", standBy(3, 3))
	b.yes(release(1))
	b.wantHolders("db", "2:+ 3:-")
	b.yes(release(2))
	if got := b.find("db").Succession.GetLast(); got != 3 {
		t.Errorf("the last holder is %d, want 3", got)
	}
}

func TestThereAreNoStrangersBeforeAllMembersKnowThem(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesUsersApart - 1
	b.as("sue", acquire("db", 1, 1, true))
	b.as("sam", acquire("db", 2, 2, true))
	b.yes(move(&wire.MoveLock{Node: 2}))
}

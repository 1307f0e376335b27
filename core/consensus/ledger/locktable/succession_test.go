package locktable

import (
	"slices"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

func standBy(session byte, node uint64) *wire.AcquireLock {
	c := acquire("db", session, node, true)
	c.Service = &wire.LockService{NeedsReady: true}
	return c
}

func ready(node uint64, fence core.Fence, is bool) *wire.SetLockReady {
	return &wire.SetLockReady{Name: "db", Node: node, Fence: uint64(fence), Ready: is}
}

func move(c *wire.MoveLock) *wire.MoveLock {
	c.Name = "db"
	return c
}

// replicated has the lock db held on member 1, with waiters on 2 and 3.
func replicated(t *testing.T) *book {
	b := newBook(t)
	b.features = core.FeaturesNow
	for n := range byte(3) {
		b.yes(standBy(n+1, uint64(n+1)))
	}
	return b
}

func TestOnlyAReadyWaiterOrTheLastHolderIsNext(t *testing.T) {
	b := replicated(t)
	b.yes(ready(3, b.fence(1), true))
	b.yes(release(1))
	b.wantHolders("db", "3:+ 2:-")
	b.yes(standBy(4, 1)) // it held the lock before, and is behind now
	o := b.yes(release(3))
	b.wantHolders("db", "2:- 4:-")
	if want := (subject.Event{Kind: EventBlocked, Subject: "db", Detail: "only web3 may hold it next"}); !slices.Contains(o.Events, want) {
		t.Errorf("the events are %v, want %v", o.Events, want)
	}
	b.no(core.CodeNo, acquire("db", 5, 2, false))
	b.yes(standBy(6, 3))
	b.wantHolders("db", "6:+ 2:- 4:-")
}

func TestReadinessFreezesWhenTheTenureEnds(t *testing.T) {
	b := replicated(t)
	fence := b.fence(1)
	b.yes(ready(2, fence, true))
	for _, session := range []byte{2, 1} { // power fails, and the leases expire in any order
		b.yes(release(session))
	}
	b.no(core.CodeNo, ready(2, fence, false))
	b.no(core.CodeNo, ready(3, fence, true))
	b.wantHolders("db", "3:-")
	b.yes(standBy(4, 2))
	b.wantHolders("db", "4:+ 3:-")
}

func TestAWaiterThatLeavesIsNotReady(t *testing.T) {
	b := replicated(t)
	b.yes(ready(2, b.fence(1), true))
	b.yes(&wire.ReleaseLock{Session: lockSession(2), Node: 2})
	b.yes(standBy(4, 2))
	b.yes(release(1))
	b.wantHolders("db", "3:- 4:-")
}

func TestAMoveWaitsForTheHolderAndNeedsReadinessOrForce(t *testing.T) {
	b := replicated(t)
	b.yes(ready(2, b.fence(1), true))
	b.no(core.CodeNo, move(&wire.MoveLock{Node: 3}))
	b.yes(move(&wire.MoveLock{Node: 3, Force: true}))
	b.wantHolders("db", "1:+ 2:- 3:-")
	b.yes(release(1))
	b.wantHolders("db", "3:+ 2:-")
	b.no(core.CodeBusy, move(&wire.MoveLock{Forget: true}))
	b.yes(release(2))
	b.yes(release(3))
	if len(b.All()) != 1 {
		t.Fatal("the lock is not remembered")
	}
	b.yes(move(&wire.MoveLock{Forget: true}))
	if len(b.All()) != 0 {
		t.Fatal("the lock is not forgotten")
	}
}

func TestServicesMeanNothingBelowTheirFeatureLevel(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesServices - 1
	b.yes(standBy(1, 1))
	b.yes(standBy(2, 2))
	b.no(core.CodeUnheard, move(&wire.MoveLock{Node: 2}))
	if o := b.yes(release(1)); len(o.Events) > 0 {
		t.Errorf("the events are %v", o.Events)
	}
	b.wantHolders("db", "2:+")
}

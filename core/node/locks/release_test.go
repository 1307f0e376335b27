package locks_test

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/locks/lock"
	"hb/core/node/locks"
	"hb/core/wire"
)

// The log takes no entries for a while, but the leader still gives leases.
func TestAClientThatReturnsBehindItsReleaseGetsNoLease(t *testing.T) {
	f := newFixture(t)
	remote := hold(1)
	remote.Remote = true
	first := f.ask(remote)
	old := f.view(first).Fence
	f.acquireOn(2, 2)
	f.NoQuorum = true
	f.Pass(core.Lease) // the client does not renew
	f.wantFault(first, core.CodeTaskLost)

	second := f.ask(remote)
	f.Pass(2 * time.Second)
	f.NoQuorum = false
	f.Pass(time.Second)
	for _, reply := range f.Replies[second] {
		if v, _ := reply.Body.(locks.View); v.Held && v.Fence == old {
			t.Fatalf("the client is told %+v, although its release was on the way", v)
		}
	}
	if holder := f.Ledger.Locks().HolderOf("db"); holder.GetFence() <= uint64(old) {
		t.Errorf("the holder is %v, want a later one than %d", holder, old)
	}
}

// The member that has proposed the release may have restarted, and then knows nothing of it.
func TestALeaderRenewsNoSessionWhoseReleaseItHasAccepted(t *testing.T) {
	f := newFixture(t)
	ask := &wire.LeaseAsk{Locks: [][]byte{f.acquireOn(2, 1), f.acquireOn(2, 2)}}
	c := release(1)
	f.part.Accepted(c)
	if got, _ := f.part.RenewLeases(2, ask); len(got) != 1 || !slices.Equal(got[0], ask.Locks[1]) {
		t.Errorf("renewed %x, want only the second session", got)
	}
	f.Apply(c)
	f.acquireOn(2, 1)
	if got, _ := f.part.RenewLeases(2, ask); len(got) != 2 {
		t.Errorf("after the session has begun again: renewed %x, want both", got)
	}
}

// request returns member 2's proposal for session 1 of the lock db.
func request(id uint64) *wire.Command {
	s := session(1)
	acquire := &wire.AcquireLock{Name: "db", Session: s[:], Node: 2, Wait: true}
	return &wire.Command{Proposer: 2, Id: id, Body: &wire.Command_AcquireLock{AcquireLock: acquire}}
}

// release returns member 2's proposal to end session 1.
func release(id uint64) *wire.Command {
	c := lock.Release(session(1), 2)
	c.Proposer = 2
	c.Id = id
	return c
}

// wantHolderFor checks that the holder of db, which does not renew, keeps it for d and no longer.
func (f *fixture) wantHolderFor(d time.Duration) {
	f.t.Helper()
	f.Pass(d - time.Second)
	if f.Ledger.Locks().HolderOf("db") == nil {
		f.t.Fatalf("the lock is free after less than %v", d)
	}
	f.Pass(2 * time.Second)
	if f.Ledger.Locks().HolderOf("db") != nil {
		f.t.Errorf("the lock is still held after %v", d)
	}
}

func TestALeaderRenewsNoSessionUntilAllOfItsReleasesAreApplied(t *testing.T) {
	f := newFixture(t)
	ask := &wire.LeaseAsk{Locks: [][]byte{f.acquireOn(2, 1)}}
	commands := []*wire.Command{release(1), request(2), release(3)}
	for _, c := range commands {
		f.part.Accepted(c)
	}
	f.Apply(commands[0])
	f.Apply(commands[1])
	if got, _ := f.part.RenewLeases(2, ask); len(got) != 0 {
		t.Error("the session was renewed, although the second release is on the way")
	}
}

// The client counts its first lease from its request, so no refusal to renew could stop it.
func TestAnExpiryDoesNotFollowARequestThatBeginsTheSessionAgain(t *testing.T) {
	f := newFixture(t)
	f.acquireOn(2, 1)
	f.part.Accepted(release(1))
	f.part.Accepted(request(2))
	f.NoQuorum = true
	f.Pass(core.Lease + core.LeaseGrace + time.Second)
	f.Apply(release(1))
	f.Apply(request(2))
	f.NoQuorum = false
	f.wantHolderFor(core.Lease + core.LeaseGrace)
}

func TestARepeatedRequestDelaysAnExpiryOnlyUntilItIsApplied(t *testing.T) {
	f := newFixture(t)
	f.acquireOn(2, 1)
	f.part.Accepted(request(1))
	f.Pass(core.Lease + core.LeaseGrace + time.Second)
	f.Apply(request(1))
	f.Pass(time.Second)
	if holder := f.Ledger.Locks().HolderOf("db"); holder != nil {
		t.Errorf("the holder is %v, a second after its request was applied", holder)
	}
}

func TestASessionThatEndsAndBeginsInOneEntryGetsAWholeLease(t *testing.T) {
	f := newFixture(t)
	f.acquireOn(2, 1)
	f.Pass(core.Lease)
	f.Apply(release(1), request(2))
	f.wantHolderFor(core.Lease + core.LeaseGrace)
}

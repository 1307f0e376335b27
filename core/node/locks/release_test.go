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
	release := lock.Release(session(1), 2)
	f.part.Accepted(release)
	if got, _ := f.part.RenewLeases(2, ask); len(got) != 1 || !slices.Equal(got[0], ask.Locks[1]) {
		t.Errorf("renewed %x, want only the second session", got)
	}
	f.Apply(release)
	f.acquireOn(2, 1)
	if got, _ := f.part.RenewLeases(2, ask); len(got) != 2 {
		t.Errorf("after the session has begun again: renewed %x, want both", got)
	}
}

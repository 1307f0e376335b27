package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/lifecycle"
)

// leave has a host's node leave its cluster for good, and waits until it has.
func leave(t *testing.T, w *World, i int) {
	t.Helper()
	w.hosts[i].asked = true // to stop
	c := w.Ask(i, lifecycle.Leave{})
	until(t, w, 30*time.Second, func() bool { return c.Done && !w.hosts[i].up() })
	if f := c.Fault(); f != nil || c.Lost {
		t.Fatalf("host %d does not leave: %+v, lost %v", i, f, c.Lost)
	}
}

// Voters leave clusters whose members believe only those whom the log has let in:
// the only one of two members, one of three, and one of three of which another is
// dead. The cluster goes on.
func TestAVoterLeavesAndTheClusterGoesOn(t *testing.T) {
	for _, c := range []struct{ members, dead, voters int }{{2, 0, 1}, {3, 0, 1}, {3, 1, 1}, {4, 0, 3}, {5, 1, 3}} {
		for seed := range uint64(3) {
			t.Run(fmt.Sprintf("%d members, %d dead, seed %d", c.members, c.dead, seed), func(t *testing.T) {
				w := New(Options{Seed: 900 + seed, Nodes: c.members, Sealed: true})
				t.Cleanup(w.Close)
				w.Start(c.members)
				reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: uint64(c.members)}, node.Condition{Kind: "voters", N: min(3, uint64(c.members-1)|1)})
				vs := voters(t, w, 0)
				for _, i := range vs[len(vs)-c.dead:] {
					w.PowerCut(i)
				}
				leave(t, w, vs[seed%uint64(len(vs)-c.dead)])
				reach(t, w, 20*time.Second, node.Condition{Kind: "leader"}, node.Condition{Kind: "members", N: uint64(c.members - 1 - c.dead)}, node.Condition{Kind: "voters", N: uint64(c.voters)})
			})
		}
	}
}

func TestTheOnlyMemberDoesNotLeave(t *testing.T) {
	w := startCluster(t, 904, 2)
	leave(t, w, 0)
	c := w.Ask(1, lifecycle.Leave{})
	until(t, w, 10*time.Second, func() bool { return c.Done })
	if f := c.Fault(); f == nil || f.Code != core.CodeNo || f.Hint == "" {
		t.Fatalf("it is answered %+v", c.Answer())
	}
}

// giveUp has a client ask a node to leave, and go away after a time.
func giveUp(t *testing.T, w *World, i int, after time.Duration) {
	t.Helper()
	c := w.Ask(i, lifecycle.Leave{})
	pass(t, w, after)
	if c.Done {
		t.Fatalf("host %d answers %+v", i, c.Answer())
	}
	w.leave(c)
}

// Whoever gives hb leave up, because there is no leader or a task does not end, keeps
// the member, and its vote.
func TestAMemberStaysWhoseLeaveWasGivenUp(t *testing.T) {
	for seed := range uint64(8) {
		for _, members := range []int{2, 3, 4} {
			t.Run(fmt.Sprintf("%d members, seed %d", members, seed), func(t *testing.T) {
				w := New(Options{Seed: 920 + seed, Nodes: members, Sealed: true})
				t.Cleanup(w.Close)
				w.Start(members)
				want := []node.Condition{{Kind: "leader"}, {Kind: "members", N: uint64(members)}, {Kind: "voters", N: uint64(members-1) | 1}}
				reach(t, w, 10*time.Second, want...)
				// A majority of the voters is off, and one who stays here wants to leave.
				vs := voters(t, w, 0)
				off := vs[:len(vs)/2+1]
				for _, i := range off {
					w.PowerCut(i)
				}
				pass(t, w, time.Duration(seed)*time.Second)
				giveUp(t, w, slices.IndexFunc(w.hosts, (*host).up), time.Duration(1+seed%5)*time.Second)
				for _, i := range off {
					w.Restart(i)
				}
				reach(t, w, 20*time.Second, want...)
				pass(t, w, 10*time.Second)
				reach(t, w, 5*time.Second, want...)
			})
		}
	}
}

package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/detect/kinds"
	"hb/core/node"
	"hb/core/node/status"
)

// ways are the detectors and disseminations besides those of every other test.
func ways() []Options {
	var list []Options
	for _, kind := range kinds.Names()[1:] {
		list = append(list, Options{Detector: kind})
	}
	return append(list, Options{Spread: "unicast"}, Options{Spread: "multicast"},
		Options{Detector: "ring", Spread: "unicast"}, Options{Detector: "central", Spread: "multicast"})
}

func (o Options) way() string { return o.Detector + " " + o.Spread }

// views gives what each running host believes of one other.
func views(t *testing.T, w *World, about int) map[int]status.MemberView {
	t.Helper()
	found := map[int]status.MemberView{}
	for i, h := range w.hosts {
		if !h.up() || i == about {
			continue
		}
		for _, m := range answer[status.MembersView](t, w, w.Ask(i, status.GetMembers{})).Members {
			if m.Name == w.hosts[about].name {
				found[i] = m
			}
		}
	}
	return found
}

// believed waits until every running host believes another to be so.
func believed(t *testing.T, w *World, about int, status core.Status, limit time.Duration) {
	t.Helper()
	for end := w.now + limit; w.now < end; pass(t, w, 100*time.Millisecond) {
		all := true
		for _, m := range views(t, w, about) {
			all = all && m.Status == status
		}
		if all {
			return
		}
	}
	t.Fatalf("%s: %s is not %s everywhere: %+v", w.options.way(), w.hosts[about].name, status, views(t, w, about))
}

func TestEveryDetectorAndDisseminationServesWholeNodes(t *testing.T) {
	skipIfShort(t)
	for _, o := range ways() {
		t.Run(o.way(), func(t *testing.T) {
			o.Seed, o.Nodes, o.Net = 7, 5, Network{Loss: 0.05}
			w := New(o)
			t.Cleanup(w.Close)
			w.Start(5)
			reach(t, w, 30*time.Second, node.Condition{Kind: "members", N: 5}, node.Condition{Kind: "voters", N: 3})
			victim := (w.Leader() + 1) % 5
			w.PowerCut(victim)
			believed(t, w, victim, core.Dead, 30*time.Second)
			w.Restart(victim)
			believed(t, w, victim, core.Alive, 30*time.Second)
			leader := w.Leader()
			w.PowerCut(leader)
			believed(t, w, leader, core.Dead, 30*time.Second)
			w.Restart(leader)
			believed(t, w, leader, core.Alive, 30*time.Second)
		})
	}
}

// TestACentreThatNobodyCanReplaceIsUnreachableAndNeverDead: with one voter there
// is no election, so nobody ever watches the dead leader.
func TestACentreThatNobodyCanReplaceIsUnreachableAndNeverDead(t *testing.T) {
	w := New(Options{Seed: 3, Nodes: 4, Detector: "central", Voters: 1})
	t.Cleanup(w.Close)
	w.Start(4)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 4})
	pass(t, w, 5*time.Second)
	const leader = 0 // who founded the cluster and is its only voter
	w.PowerCut(leader)
	believed(t, w, leader, core.Unreachable, 10*time.Second)
	pass(t, w, 5*time.Minute)
	for i, m := range views(t, w, leader) {
		if m.Status != core.Unreachable || m.Blame == "" {
			t.Errorf("%s shows it %s: %q", w.hosts[i].name, m.Status, m.Blame)
		}
	}
	w.Restart(leader)
	believed(t, w, leader, core.Alive, 20*time.Second)
}

// A node that starts hears a deaf member, and learns of its death only from the table of another.
// That table may name the node itself as the accuser.
func TestADeafMemberIsDeadForNodesThatRestart(t *testing.T) {
	const deaf = 1
	for seed := range uint64(4) {
		w := New(Options{Seed: seed + 1, Nodes: 3, Voters: 1})
		t.Cleanup(w.Close)
		w.Start(3)
		reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 3})
		pass(t, w, 2*time.Second)
		w.Cut(0, deaf)
		w.Cut(2, deaf)
		believed(t, w, deaf, core.Dead, longestDoubt)
		for _, host := range []int{0, 2} {
			w.Kill(host)
			w.Restart(host)
			pass(t, w, time.Second)
			believed(t, w, deaf, core.Dead, longestDoubt)
		}
	}
}

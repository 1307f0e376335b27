package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/lifecycle"
)

func hasLogged(h *host, text string) bool {
	return slices.ContainsFunc(h.lines, func(line string) bool { return strings.Contains(line, text) })
}

func TestAFounderThatLostItsLogGetsBackIn(t *testing.T) {
	skipIfShort(t)
	tried := 0
	for seed := range uint64(12) {
		w := enrolled(t, Options{Seed: seed, Nodes: 3})
		form(t, w, time.Minute)
		reach(t, w, time.Minute, node.Condition{Kind: "voters", N: 3})
		pass(t, w, 2*time.Second)
		id := w.Node(0).ID()
		w.Kill(0)
		for range 2000 {
			w.Flip(0)
		}
		pass(t, w, 5*time.Second)
		w.Restart(0)
		if w.Node(0).ID() != id { // the damage has also taken its identity
			w.Close()
			continue
		}
		tried++
		reach(t, w, time.Minute, node.Condition{Kind: "ready"}, node.Condition{Kind: "members", N: 3}, node.Condition{Kind: "leader"})
		if !hasLogged(w.hosts[0], "log is damaged") {
			t.Errorf("seed %d: the founder kept its log", seed)
		}
		w.Close()
	}
	if tried == 0 {
		t.Error("no founder kept its identity")
	}
}

func TestAMemberThatSleptWhileAllWereReplacedSaysToJoin(t *testing.T) {
	const sleeper = 1
	for seed := range uint64(3) {
		w := New(Options{Seed: seed, Nodes: 5, Sealed: true, Tokens: true})
		t.Cleanup(w.Close)
		w.Start(1)
		for i := 1; i < 5; i++ {
			reach(t, w, time.Minute, node.Condition{Kind: "ready"}, node.Condition{Kind: "leader"})
			if i == sleeper+1 {
				w.Kill(sleeper)
			}
			enroll(t, w, 0, i)
			w.Restart(i)
		}
		reach(t, w, time.Minute, node.Condition{Kind: "ready"}, node.Condition{Kind: "voters", N: 3})
		w.hosts[0].asked = true
		w.Ask(0, lifecycle.Leave{})
		until(t, w, time.Minute, func() bool { return !w.hosts[0].up() })
		w.Restart(sleeper)
		applied := w.Node(sleeper).Part().Applied
		until(t, w, time.Minute, func() bool { return hasLogged(w.hosts[sleeper], "type hb join TOKEN") })
		pass(t, w, 10*time.Second)
		if now := w.Node(sleeper).Part().Applied; now != applied {
			t.Errorf("seed %d: it has taken entries %d to %d from members that it does not know", seed, applied+1, now)
		}
		w.Close()
	}
}

func TestAVoterFormsAMajorityWithOneThatJoinedWhileItWasOff(t *testing.T) {
	for replaced := 1; replaced <= 2; replaced++ { // the second new voter may be endorsed by the first
		w := New(Options{Seed: uint64(replaced), Nodes: 3 + replaced, Sealed: true, Tokens: true})
		t.Cleanup(w.Close)
		join := func(at, i int) {
			enroll(t, w, at, i)
			w.Restart(i)
			reach(t, w, time.Minute, node.Condition{Kind: "ready"})
		}
		w.Start(1)
		reach(t, w, time.Minute, node.Condition{Kind: "ready"})
		join(0, 1)
		join(0, 2)
		reach(t, w, time.Minute, node.Condition{Kind: "voters", N: 3})
		pass(t, w, time.Second)
		const sleeper = 2
		w.Kill(sleeper)
		for old := range replaced {
			join(old, 3+old)
			w.hosts[old].asked = true
			w.Ask(old, lifecycle.Leave{})
			until(t, w, time.Minute, func() bool { return !w.hosts[old].up() })
			pass(t, w, time.Second)
		}
		last := 2 + replaced
		setValue(t, w, last, "before")
		for _, i := range others(w, last) {
			w.Kill(i)
		}
		pass(t, w, 10*time.Second)
		w.Restart(sleeper)
		reach(t, w, 20*time.Second, node.Condition{Kind: "ready"})
		setValue(t, w, sleeper, "after")
		w.Close()
	}
}

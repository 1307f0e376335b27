package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/wire"
)

// A whole cluster is off until all certificates have ended. The voters make themselves
// others, and give them to the rest; whoever is no member gets none.
func TestACertificateThatHasEndedIsReplacedForMembersOnly(t *testing.T) {
	w := New(Options{Seed: 93, Nodes: 5, Sealed: true, Tokens: true})
	t.Cleanup(w.Close)
	c := &crush{t: t, w: w, luck: w.chance("crush"), asks: map[int]*Call{}, blank: map[int]bool{1: true, 2: true, 3: true, 4: true}, ended: map[string]int{}}
	w.Start(1)
	reach(t, w, 20*time.Second, node.Condition{Kind: "leader"})
	c.create(0, time.Hour)
	pass(t, w, time.Second)
	until(t, w, time.Minute, func() bool {
		for i := range w.hosts {
			c.knock(i)
		}
		return c.allIn()
	})
	reach(t, w, time.Minute, node.Condition{Kind: "members", N: 5}, node.Condition{Kind: "voters", N: 3})
	pass(t, w, 5*time.Second)
	w.PowerCut(0, 1, 2, 3, 4)
	pass(t, w, 2*lifetime)
	voter, member := -1, -1
	for i, h := range w.hosts {
		if h.until >= h.unix() {
			t.Fatalf("the certificate of %s has not ended", h.name)
		}
		w.Restart(i)
		// Before anybody else could have helped.
		if held := h.until >= h.unix(); held {
			voter = i
		} else {
			member = i
		}
	}
	if voter < 0 || member < 0 {
		t.Fatalf("voter n%d, member n%d", voter+1, member+1)
	}
	reach(t, w, time.Minute, node.Condition{Kind: "members", N: 5}, node.Condition{Kind: "voters", N: 3}, node.Condition{Kind: "ready"})

	ask := func(at int, id core.NodeID, key byte) any {
		t.Helper()
		call := w.Ask(at, admission.Readmit{Admit: &wire.Admit{Node: uint64(id), SignKey: append(make([]byte, 31), key)}})
		until(t, w, 20*time.Second, func() bool { return call.Done })
		return call.Answer()
	}
	refused := func(at int, id core.NodeID, key byte, want core.Code) {
		t.Helper()
		if f, is := ask(at, id, key).(*core.Fault); !is || f.Code != want {
			t.Errorf("n%d answers %v, not exit %d", at+1, f, want)
		}
	}
	gone := c.id(member)
	if v, is := ask(voter, gone, 0).(admission.Enrolled); !is || len(v.Certificate) == 0 {
		t.Errorf("a member gets %+v", v)
	}
	refused(member, c.id(voter), 0, core.CodeBusy) // it has no key to sign with
	refused(voter, gone, 1, core.CodeDenied)       // somebody else, under a member's ID
	refused(voter, thiefID, 0, core.CodeDenied)
	w.hosts[member].foreseen = core.CodeBadInput
	w.Ask(voter, node.Forget{Node: gone, Force: true})
	until(t, w, 20*time.Second, func() bool { return !w.hosts[member].up() })
	refused(voter, gone, 0, core.CodeBadInput)
}

package sim

import (
	"slices"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/sim/simtest"
)

func TestAnAnswerComesOnTheStreamOfItsQuestionAlsoBehindAFirewall(t *testing.T) {
	w, ms := toys(t, Options{Nodes: 2}, nil)
	w.Firewall(0, true)
	sendFrames(w, 0, 1, 1, 0)
	pass(t, w, time.Second)
	on := of[node.Frame](ms[1])[0].From
	tell(w, 1, node.SendFrame{To: addrOf(w, 0), On: on, Data: []byte("answer")}, node.SendFrame{To: addrOf(w, 0), Data: []byte("unasked")})
	pass(t, w, stallLimit)
	if got := framesOf(ms[0]); !slices.Equal(got, []string{"answer"}) {
		t.Errorf("%q", got)
	}
	if lost := of[node.StreamLost](ms[1]); len(lost) != 1 || lost[0].Refused {
		t.Errorf("%v", lost)
	}
}

// Each member in turn is behind one from when all have joined: the leader, too.
func TestAMemberBehindAFirewallIsOfUse(t *testing.T) {
	skipIfShort(t)
	simtest.Each(t, simtest.Counts{Short: 2, Full: 7}, func(t *testing.T, seed uint64) {
		at := int(seed % 7)
		w := New(Options{Seed: 440 + seed, Nodes: 7, Time: 40 * time.Second, Faults: Faults{}})
		w.after(5*time.Second, func() { w.Firewall(at, true) })
		if _, err := w.run(); err != nil {
			t.Errorf("host %d: %v", at, err)
		}
		w.Close()
	})
}

func TestALeaderBehindAFirewallKeepsItsTerm(t *testing.T) {
	w := whole(t, 447, 7, 3)
	leader := w.Leader()
	term := statusOn(t, w, leader).Term
	w.Firewall(leader, true)
	for host := range 7 {
		w.Submit(host, "true")
		passes(t, w, 5*time.Second)
	}
	if now, nowTerm := w.Leader(), statusOn(t, w, leader).Term; now != leader || nowTerm != term {
		t.Errorf("host %d leads in term %d, want host %d in term %d", now, nowTerm, leader, term)
	}
}

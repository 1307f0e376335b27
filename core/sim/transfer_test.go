package sim

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/lifecycle"
)

func TestTheLeadGoesToNobodyWhoIsDrainedOrDown(t *testing.T) {
	w := startCluster(t, 815, 3)
	lead := w.Leader()
	drained, other := (lead+1)%3, (lead+2)%3
	refused := func(to core.NodeID, why string) {
		t.Helper()
		asked := w.now
		f := answer[*core.Fault](t, w, w.Ask(lead, lifecycle.TransferLeader{To: to}))
		if f.Code != core.CodeNo || !strings.Contains(f.Message, why) || w.now-asked > time.Second {
			t.Errorf("after %v: %+v, want %q", w.now-asked, f, why)
		}
	}
	answerNothing(t, w, w.Ask(lead, lifecycle.Drain{Node: w.referee.who[drained], On: true}))
	refused(w.referee.who[drained], "is drained")
	for range 4 { // to and fro
		pass(t, w, time.Second)
		if v := answer[cluster.LeaderView](t, w, w.Ask(lead, lifecycle.TransferLeader{})); v.ID == w.referee.who[drained] {
			t.Error("a drained member leads")
		}
	}
	if lead = w.Leader(); lead == other {
		other = (drained + 2) % 3
	}
	w.Kill(other)
	pass(t, w, 10*time.Second)
	refused(w.referee.who[other], "does not answer")
	refused(0, "down or drained")
}

// A witness is drained, so it hands the lead over as soon as it has it: not back to the leader
// that is stopping, which would keep that one for its whole time limit.
func TestALeaderStopsAtOnceBesideMembersThatAreDrained(t *testing.T) {
	for _, drained := range []int{1, 2} {
		for seed := range uint64(8) {
			w := startCluster(t, 900+seed, 3)
			lead := w.Leader()
			for i := range drained {
				answerNothing(t, w, w.Ask(lead, lifecycle.Drain{Node: w.referee.who[(lead+1+i)%3], On: true}))
			}
			w.Shutdown(lead)
			until(t, w, time.Second, func() bool { return !w.hosts[lead].up() })
			until(t, w, time.Second, func() bool { return w.Leader() >= 0 && w.Leader() != lead })
			if next := w.Leader(); drained == 1 && next == (lead+1)%3 {
				t.Errorf("seed %d: the drained member leads", seed)
			}
		}
	}
}

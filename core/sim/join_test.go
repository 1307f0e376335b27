package sim

import (
	"testing"
	"time"

	"hb/core/node"
)

// Each that is let in gets the table as it is then, without those behind it.
func TestManyThatComeAtOnceKnowEachOtherSoon(t *testing.T) {
	const nodes = 40
	for seed := range uint64(3) {
		w := New(Options{Seed: seed, Nodes: nodes})
		t.Cleanup(w.Close)
		w.Start(1)
		pass(t, w, 2*time.Second)
		from := w.now
		for i := 1; i < nodes; i++ {
			w.Restart(i)
		}
		reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: nodes})
		if took := w.now - from; took > 500*time.Millisecond {
			t.Errorf("seed %d: %v", seed, took)
		}
		// Each has asked for and got its welcome, and a page of the log: whom it is to watch it
		// finds out later, once.
		if streams := len(w.network.streams); streams > 3*nodes {
			t.Errorf("seed %d: %d streams were opened meanwhile", seed, streams)
		}
	}
}

// Who leads after an election is told from member to member at once, not with the next ping
// of each: that would take a second for each time that those who know it double.
func TestAllKnowWhoLeadsSoonAfterAllWereKilled(t *testing.T) {
	const nodes = 60
	w := startCluster(t, 1, nodes)
	t.Cleanup(w.Close)
	for i := range nodes {
		w.Kill(i)
	}
	pass(t, w, time.Second)
	for i := range nodes {
		w.Restart(i)
	}
	until(t, w, 10*time.Second, func() bool { return w.Leader() >= 0 })
	elected := w.now
	reach(t, w, 10*time.Second, node.Condition{Kind: "leader"})
	if took := w.now - elected; took > 1100*time.Millisecond {
		t.Errorf("all know the leader %v after it was elected", took)
	} else {
		t.Logf("after %v", took)
	}
}

package sim

import (
	"testing"
	"time"

	"hb/core/node/lifecycle"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

func TestADrainDoesNotSucceedFromAStaleCopy(t *testing.T) {
	w := startCluster(t, 1, 3)
	hosts := voterHosts(w)
	leader := hosts[0]
	victim := hosts[1]
	w.insist(leader, tasks.Submit{Task: w.mintTask(), Spec: &wire.Spec{Name: Work, Argv: []string{Work, "1h"}, On: w.hosts[victim].name}})
	pass(t, w, time.Second)
	drain := lifecycle.Drain{Node: w.referee.who[victim], On: true, Wait: true}
	w.insist(victim, drain)
	w.insist(victim, drain)
	if !w.rowOf(victim).Evict {
		t.Fatal("a repeated drain has ended the eviction")
	}

	w.Partition([]int{victim}, others(w, victim))
	w.insist(leader, lifecycle.Drain{Node: drain.Node})
	call := w.Ask(victim, drain)
	until(t, w, time.Minute, func() bool { return call.Done })
	if call.Fault() == nil {
		t.Error("the drain succeeds, although the log has the member resumed")
	}
}

func TestAVoterWithAHungDiskAnswersWithTheValueThatItSet(t *testing.T) {
	w := startVoters(t, 1, 3)
	hung := voterHosts(w)[1]
	w.insist(hung, values.Set{Command: &wire.SetValue{Key: "k", Value: []byte("old")}})
	w.StallDisk(hung, time.Minute)
	for range 2 { // the second write changes nothing, so the value keeps its index
		got := answer[values.View](t, w, w.Ask(hung, values.Set{Command: &wire.SetValue{Key: "k", Value: []byte("new")}})).Values
		want, _ := w.referee.ledger.Values().Get("k")
		if len(got) != 1 || string(got[0].Value) != "new" || got[0].Index != want.Index {
			t.Fatalf("got %v, want %v", got, want)
		}
	}
	if got := answer[values.View](t, w, w.Ask(hung, values.Set{Command: &wire.SetValue{Key: "k", Unset: true}})).Values; len(got) > 0 {
		t.Errorf("after hb unset: got %v, want nothing", got)
	}
}

package lifecycle

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// runTask makes the ledger grant a task to a member.
func (f *fixture) runTask(t *testing.T, id core.NodeID) {
	t.Helper()
	task := core.TaskID{0xff}
	for _, o := range f.Apply(
		&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: task[:], Spec: &wire.Spec{Argv: []string{"true"}}}}},
		&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: task[:], Attempt: 1, Node: uint64(id), Instance: 1}}},
	) {
		if o.Verdict != nil {
			t.Fatal(o.Verdict)
		}
	}
}

func TestADrainWaitsForTasksOnlyIfAsked(t *testing.T) {
	f := newFixture(3, 1)
	f.runTask(t, 2)
	f.wantAnswer(t, f.ask(Drain{Node: 2, On: true}), "ok")
	f.wantAnswer(t, f.ask(Drain{Node: 3, On: true, Wait: true}), "ok")
	f.wantAnswer(t, f.ask(Drain{Node: 9, On: true}), "no member")
	id := f.ask(Drain{Node: 2, On: true, Wait: true, KillAfter: -1})
	f.Pass(time.Second)
	if !f.member(2).Drained || f.member(2).Evict {
		t.Errorf("member 2 is %v, want drained without eviction", f.member(2))
	}
	f.wantAnswer(t, id, "open")
	f.wantAnswer(t, f.ask(Drain{Node: 2}), "ok")
	f.wantAnswer(t, id, "n2 is no longer drained")
}

func TestAnEvictionBeginsAfterKillAfterAndSurvivesAnotherDrain(t *testing.T) {
	f := newFixture(3, 1)
	f.runTask(t, 2)
	f.ask(Drain{Node: 2, On: true, Wait: true, KillAfter: 2 * time.Second})
	f.Pass(time.Second)
	if f.member(2).Evict {
		t.Error("evicted too early")
	}
	f.Pass(time.Second)
	if !f.member(2).Evict {
		t.Error("not evicted")
	}
	f.wantAnswer(t, f.ask(Drain{Node: 2, On: true}), "ok")
	if !f.member(2).Evict {
		t.Error("the second drain has cancelled the eviction")
	}
}

func TestAnEvictionThatFallsIntoAnOutageIsProposedAgain(t *testing.T) {
	f := newFixture(3, 1)
	f.runTask(t, 2)
	f.ask(Drain{Node: 2, On: true, Wait: true, KillAfter: 2 * time.Second})
	f.Leader = 0
	f.Pass(20 * time.Second)
	f.Leader = 1
	f.Pass(time.Second)
	if !f.member(2).Evict {
		t.Error("not evicted")
	}
}

func TestADrainedLeaderStepsAsideOnceASecond(t *testing.T) {
	f := newFixture(3, 1)
	f.part.Led()
	id := f.ask(Drain{Node: 1, On: true, Wait: true, KillAfter: -1})
	f.wantCalls(t)
	f.Pass(2 * time.Second)
	f.wantCalls(t, "hand over 2", "hand over 2")
	f.wantAnswer(t, id, "open")
	f.Leader = 2
	f.Settle()
	f.wantAnswer(t, id, "ok")
}

func TestADrainedLeaderWithoutASuccessorStays(t *testing.T) {
	f := newFixture(1, 1)
	f.wantAnswer(t, f.ask(Drain{Node: 1, On: true, Wait: true}), "ok")
	f.wantCalls(t)
}

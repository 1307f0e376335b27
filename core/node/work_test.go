package node

import (
	"testing"

	"hb/core"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// Members that don't know a field of an entry stop there.
func TestTheEndOfATaskSaysOnlyWhatAllMembersKnow(t *testing.T) {
	for level, children := range map[core.Features]uint32{core.FeaturesEndDetails - 1: 0, core.FeaturesEndDetails: 2} {
		s := older(t, level, nil, nil)
		s.until("has that level", func() bool { return s.n.ledger.Features() == level })
		s.one(tasks.Submit{Task: someTask, Spec: &wire.Spec{Name: "true", Argv: []string{"true"}}})
		s.until("runs it", func() bool { return len(s.execs) > 0 })
		result := &wire.Result{Exit: 3, Unlimited: []string{"memory"}, EndedChildren: 2}
		s.tell(RunnerAnswer{&wire.FromRunner_Ended{Ended: &wire.Done{Fence: s.execs[0].Fence, Result: result}}})
		s.until("knows its end", func() bool { return s.taskOf(someTask).Result != nil })
		if r := s.taskOf(someTask).Result; r.Exit != 3 || r.EndedChildren != children || (len(r.Unlimited) > 0) != (children > 0) {
			t.Errorf("at level %d it says %v", level, r)
		}
	}
}

func (s *solo) taskOf(id core.TaskID) *wire.Task {
	task, _ := s.n.ledger.Task(id)
	return task
}

// A leader that was overtaken, and does not know it yet, is told of the end of an attempt
// that the next one has granted. It must not say that the log has that: the member would
// forget it.
func TestALeaderAcknowledgesNoEndOfWhatItHasNotHeardOf(t *testing.T) {
	for behind, acks := range map[uint64]int{0: 1, 1: 0} { // the task of the first is forgotten
		s := found(t)
		join(s, "n2", "swim", uint32(core.FeaturesNow), nil)
		s.hangs = true // it can agree on nothing any more
		fence := core.NewFence(s.n.ledger.Applied()+behind, 0)
		s.frame(&wire.Envelope{From: 42, Instance: 1, Cluster: s.n.self.Cluster[:], To: uint64(s.n.self.ID), Body: &wire.Envelope_Done{Done: &wire.Done{
			Task: someTask[:], Fence: uint64(fence), Result: &wire.Result{},
		}}})
		if got := sent[*wire.Envelope_DoneAck](s); len(got) != acks {
			t.Errorf("of a grant that is %d entries ahead it acknowledges %v, want %d", behind, got, acks)
		}
	}
}

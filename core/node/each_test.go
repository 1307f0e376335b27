package node

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestElementsAreToldAsTheyEndAndThenTheirTask(t *testing.T) {
	s, task := found(t), core.MintTaskID(1, [10]byte{7})
	const elements = 30
	s.one(tasks.Submit{Task: task, Spec: &wire.Spec{Name: "true", Argv: []string{"true"}, Array: elements}})
	seen := map[uint32]bool{}
	for over := false; !over; {
		s.until("begins some", func() bool { return len(s.execs) > 0 })
		for ; len(s.execs) > 0; s.execs = s.execs[1:] {
			s.ended(&wire.Result{StartedNanos: 1, EndedNanos: 2})
		}
		v := s.one(tasks.ListEnded{Task: task, After: len(seen)}).(tasks.EndedView)
		if len(v.Elements) == 0 {
			t.Fatalf("an answer without an element, after %d", len(seen))
		}
		for _, e := range v.Elements {
			if seen[e.N] || e.Status != ledger.Succeeded {
				t.Fatalf("after %d comes %v", len(seen), e)
			}
			seen[e.N] = true
		}
		over = v.Task != nil
	}
	if len(seen) != elements {
		t.Fatalf("%d elements were told of", len(seen))
	}
	if v := s.one(tasks.ListEnded{Task: task, After: elements}).(tasks.EndedView); len(v.Elements) > 0 || v.Task.GetStatus() != ledger.Succeeded {
		t.Fatalf("behind the last there is %v", v)
	}
	s.fault(tasks.ListEnded{Task: core.TaskID{5}}, core.CodeUnheard)
}

package ledger

import (
	"hb/core"
	"hb/core/wire"
)

// Preview returns the machines that a task with Spec.All would select if it began now. Each has the reason
// why the task would not start there, or "".
func Preview(s *State, spec *wire.Spec) map[core.NodeID]string {
	targets, missing := s.split(spec)
	task := &wire.Task{Spec: spec, Missing: missing}
	reasons := map[core.NodeID]string{}
	for _, id := range targets {
		reasons[id] = stoppedBefore(task, id)
	}
	for _, m := range missing {
		reasons[core.NodeID(m.Node)] = m.Why
	}
	return reasons
}

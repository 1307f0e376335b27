package ledger

import (
	"hb/core"
	"hb/core/wire"
)

// A task with --all and --parallel stops at a failure, so that a bad command does not reach every
// machine. An element that waits for its retry may yet be that failure, and so keeps its place.
// So does that of an array or a list with --parallel 1, whose elements run in their order.

// RetriesKeepPlace reports whether that rule applies to a task. One with turns has its own rule.
func RetriesKeepPlace(spec *wire.Spec) bool {
	if spec.GetArray() > 0 {
		return spec.Parallel == 1 && spec.Retries > 0
	}
	return spec.GetAll() && spec.Parallel > 0 && spec.Retries > 0 && spec.Turns == nil && FailureLimit(spec) > 0
}

// awaitsRetries reports whether t may not begin because running and retrying elements fill all places.
func (s *State) awaitsRetries(t *wire.Task) bool {
	if s.features < core.FeaturesRetryKeepsPlace || t.N == 0 || t.Status != Queued || t.Failures > 0 || !RetriesKeepPlace(t.Spec) {
		return false
	}
	parent := s.tasks.taskOf(t)
	first := parent.submitted()
	first.n = 1
	at, _ := s.tasks.queued.find(first)
	if !t.Spec.All {
		return s.features >= core.FeaturesDelayedRuns && s.tasks.queued.entries()[at].task.Failures > 0
	}
	taken := parent.out
	for _, e := range s.tasks.queued.entries()[at:] {
		if string(e.task.Parent) != string(t.Parent) {
			break
		}
		if e.task.Failures > 0 {
			taken++
			if taken >= MostAtOnce(t.Spec) {
				return true
			}
		}
	}
	return false
}

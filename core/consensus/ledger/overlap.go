package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// The runs of a schedule with OverlapQueue share a key, which keeps them apart even if a member is
// cut off. Usually that key is exclusive. If a run may have several elements at once, it is an at-most
// key instead. A key is free between two elements, so the elements of a run also wait until all earlier
// runs have ended.

// overlapPrefix and the name of a schedule make that key.
const overlapPrefix = "schedule/"

// keepApart adds the key of a schedule with OverlapQueue to the spec of one of its runs.
func keepApart(spec *wire.Spec, schedule string, level core.Features) {
	key := overlapPrefix + schedule
	at, given := slices.BinarySearchFunc(spec.AtMost, key, func(a *wire.Amount, key string) int { return strings.Compare(a.Name, key) })
	parallel := spec.Parallel > 1 && (spec.Array > 0 || spec.All)
	if level < core.FeaturesParallelRuns || !parallel || given || len(spec.AtMost) >= wire.MaxAmounts {
		spec.Exclusive = key
		return
	}
	spec.AtMost = slices.Insert(spec.AtMost, at, amount(key, uint64(spec.Parallel)))
}

// isSplitRun reports whether t is a run of a schedule, and has begun with elements.
func isSplitRun(t *wire.Task) bool { return t.Schedule != "" && isParent(t) && !t.Held }

// isQueuedRun reports whether a run must wait for the earlier ones of its schedule.
func (s *State) isQueuedRun(t *wire.Task) bool {
	key := overlapPrefix + t.Schedule
	if t.Spec.Exclusive == key || amountOf(t.Spec.AtMost, key) > 0 {
		return true
	}
	sc, _ := s.Schedule(t.Schedule) // it may have a key of its own
	return sc.GetOverlap() == OverlapQueue
}

// noteRun enters an open task in x.runs, if it belongs there.
func (x *index) noteRun(e *entry) {
	if !isSplitRun(e.task) {
		return
	}
	if x.runs[e.task.Schedule] == nil {
		x.runs[e.task.Schedule] = &line{key: (*entry).submitted}
	}
	x.runs[e.task.Schedule].insert(e)
}

// forgetRun undoes noteRun.
func (x *index) forgetRun(e *entry) {
	if !isSplitRun(e.task) {
		return
	}
	runs := x.runs[e.task.Schedule]
	runs.remove(e)
	if runs.len() == 0 {
		delete(x.runs, e.task.Schedule)
	}
}

// EarlierRun returns the run of the same schedule that must end before the elements of a task start.
func (s *State) EarlierRun(parent core.TaskID) (*wire.Task, bool) {
	if len(s.tasks.runs) == 0 || s.features < core.FeaturesParallelRuns {
		return nil, false
	}
	e := s.tasks.byID[parent]
	if e == nil || e.task == nil || !isSplitRun(e.task) || !s.isQueuedRun(e.task) {
		return nil, false
	}
	first := s.tasks.runs[e.task.Schedule].entries()[0]
	return first.task, first != e
}

// heldOtherwise returns the key of a schedule that a task has in one form, exclusive or at-most,
// while others hold it in the other form, and how many do. That happens after a schedule was edited.
func (s *State) heldOtherwise(spec *wire.Spec) (key string, holders int) {
	if s.features < core.FeaturesParallelRuns {
		return "", 0
	}
	if strings.HasPrefix(spec.GetExclusive(), overlapPrefix) {
		if n, _ := s.Sharing(spec.Exclusive); n > 0 {
			return spec.Exclusive, n
		}
	}
	for _, k := range spec.GetAtMost() {
		if strings.HasPrefix(k.Name, overlapPrefix) && s.tasks.holders[k.Name] != nil {
			return k.Name, 1
		}
	}
	return "", 0
}

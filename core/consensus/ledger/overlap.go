package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// The runs of a schedule with OverlapQueue share a key, which keeps them apart even if a member is
// cut off. Usually that key is exclusive. If a run may have several elements at once, it is an at-most
// key instead. A key is free between two elements or attempts, so a run also waits until all earlier
// runs have ended (Runs.ahead).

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

// runLines returns the indexes that an open task is in as a run of its schedule.
func (x *index) runLines(t *wire.Task) []map[string]*line {
	switch {
	case t.Schedule == "" || t.Held:
		return nil
	case isByHand(t):
		return []map[string]*line{x.runs, x.runsByHand}
	}
	return []map[string]*line{x.runs}
}

// noteRun enters an open task in its runLines.
func (x *index) noteRun(e *entry) {
	for _, lines := range x.runLines(e.task) {
		if lines[e.task.Schedule] == nil {
			lines[e.task.Schedule] = &line{key: (*entry).submitted}
		}
		lines[e.task.Schedule].insert(e)
	}
}

// forgetRun undoes noteRun.
func (x *index) forgetRun(e *entry) {
	for _, lines := range x.runLines(e.task) {
		runs := lines[e.task.Schedule]
		runs.remove(e)
		if runs.len() == 0 {
			delete(lines, e.task.Schedule)
		}
	}
}

// EarlierRun returns the run of the same schedule for which a task, or each of its elements, waits.
func (s *State) EarlierRun(task core.TaskID) (*wire.Task, bool) {
	if len(s.tasks.runs) == 0 || s.features < core.FeaturesParallelRuns {
		return nil, false
	}
	e := s.tasks.byID[task]
	if e == nil || e.task.GetSchedule() == "" || e.task.Held || !s.isQueuedRun(e.task) {
		return nil, false
	}
	var earlier *entry
	if runs := (Runs{s}); runs.enabled() {
		earlier = runs.ahead(e)
	} else if isSplitRun(e.task) { // only these kept their order
		open := runs.open(e.task.Schedule)
		earlier = open[slices.IndexFunc(open, func(run *entry) bool { return isSplitRun(run.task) })]
	}
	if earlier == nil || earlier == e {
		return nil, false
	}
	return earlier.task, true
}

// WholeID returns the ID of the task that an element belongs to, or that of any other task.
func WholeID(t *wire.Task) core.TaskID {
	if t.N > 0 {
		return core.TaskID(t.Parent)
	}
	return core.TaskID(t.Id)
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

package ledger

import (
	"fmt"

	"hb/core"
	"hb/core/wire"
)

// derivedIDs keeps clients from taking the IDs that the ledger derives for runs, elements and hooks.
type derivedIDs struct{ state *State }

func (d derivedIDs) enabled() bool { return d.state.features >= core.FeaturesDerivedIDs }

// forRun returns an unused ID for a run of a schedule, with the same time in it as base. The rest
// depends on the nanosecond of the present log entry, so that it cannot be known in advance, and is
// in no older record of the history either.
func (d derivedIDs) forRun(base core.TaskID, spec *wire.Spec) core.TaskID {
	if !d.enabled() {
		return base
	}
	s := d.state
	for salt := 0; ; salt++ {
		id := scheduledID(mintedMillis(base), fmt.Sprintf("%v\x00%d\x00%d\x00%d", base, s.applied, s.wall, salt))
		if s.tasks.find(id) == nil && s.CheckIDs(id, spec) == nil {
			return id
		}
	}
}

// hasRun reports whether the ledger has the record of a schedule's run for a time.
func (d derivedIDs) hasRun(sc *wire.Schedule, at int64) bool {
	if !d.enabled() {
		return d.state.tasks.find(FiringID(sc.Name, sc.Order, at)) != nil
	}
	for id, e := range d.state.tasks.byID { // in any order
		if mintedMillis(id) != at/1e6 {
			continue
		}
		if t := e.record(); t.Schedule == sc.Name && t.DueNanos == at {
			return true
		}
	}
	return false
}

// claimant completes index.claimant. It returns an open task whose hook would have the ID of one of a
// new task's elements, or one of whose later elements would have the ID of the new task's hook.
func (d derivedIDs) claimant(id core.TaskID, elements uint32, hook bool) *entry {
	if !d.enabled() {
		return nil
	}
	x := &d.state.tasks
	for n := uint32(1); n <= elements; n++ {
		e := x.byID[FollowUpID(ElementID(id, n))]
		if e != nil && e.task.GetN() == 0 && e.task.GetSpec().GetOnFailure() != "" {
			return e
		}
	}
	for _, parent := range x.growing[rest(id)] {
		if hook && overlaps(parent.id(), plannedElements(parent.task), FollowUpID(id), 0) {
			return parent
		}
	}
	return nil
}

// judgeNeighbour refuses an ID that an ordinary user has chosen next to that of another user's task
// for all machines, while that task waits. It needs more IDs if machines join before it begins.
func (d derivedIDs) judgeNeighbour(c *wire.Command, id core.TaskID) *wire.Verdict {
	if !d.enabled() || c.GetAdmin() {
		return nil
	}
	for _, parent := range d.state.tasks.growing[rest(id)] {
		if parent.task.Spec.All && UserOf(parent.task.By) != c.GetUser() {
			return idInUse(id, parent.task)
		}
	}
	return nil
}

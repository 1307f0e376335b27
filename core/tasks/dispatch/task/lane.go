package task

import (
	"cmp"
	"unique"

	"hb/core"
)

// A Lane names the tasks of one job that are so alike that, if the first fits nowhere, hardly another does.
// The zero value is the lane of a task that is not queued.
type Lane struct {
	Group unique.Handle[Group]
	// Kind is equal for tasks of similar length, and Needs for tasks with similar needs.
	Kind  int
	Needs string
	// Splits is how often a task has left a lane whose first task fits nowhere.
	Splits int
	Job    Job
	// Keys is set once a task has found one of its keys taken. Until then it shares a lane
	// with tasks that have other keys, so that there are few lanes however many keys there are.
	Keys string
	// Apart is set once a task has been kept from a free machine. It then stands only in the way of similar tasks.
	Apart string
}

// Compare orders the lanes of queued tasks by their names.
func (l Lane) Compare(o Lane) int {
	if l.Group != o.Group {
		return l.Group.Value().compare(o.Group.Value())
	}
	return cmp.Or(
		cmp.Compare(l.Kind, o.Kind),
		cmp.Compare(l.Needs, o.Needs),
		cmp.Compare(l.Splits, o.Splits),
		l.Job.Compare(o.Job),
		cmp.Compare(l.Keys, o.Keys),
		cmp.Compare(l.Apart, o.Apart),
	)
}

// A Wait says how long a lane has waited.
type Wait struct {
	// Turn is when a task of the lane last started.
	Turn core.Instant
	// Since is when the lane's first task began to wait. It is core.Never if the lane is empty.
	Since core.Instant
	// ShortSince is when one of its tasks first waited for a machine with more memory, or 0.
	ShortSince core.Instant
}

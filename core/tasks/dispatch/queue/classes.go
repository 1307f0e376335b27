package queue

import (
	"fmt"
	"math"
	"math/bits"
	"strconv"

	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file decides which tasks share a lane.

// needParts is into how many parts the largest machine is divided. Tasks whose needs lie in different
// parts stand in different lanes.
const needParts = 16

// kindOf returns a bucket for tasks of similar length. Tasks are grouped by weight (within 20%),
// by job if it has run before, or else by program. Groups that collide share a lane, which is
// scheduled by the estimate for its first task.
func (q *Queue) kindOf(t *task.Info) int {
	const (
		steps = 4
		kinds = 251
	)
	switch {
	case t.Spec.Weight > 0:
		return -int(math.Floor(math.Log2(t.Spec.Weight)*steps)) - 1<<20
	case t.Spec.Named() || t.Spec.Array > 0 || q.opt.Length(t.Key).Own:
		return int(t.Key.Job % kinds)
	}
	return int(t.Key.Program % kinds)
}

// NeedClass returns the value of task.Lane.Needs for a task. It is empty for a task without needs.
func (q *Queue) NeedClass(spec *wire.Spec) (class string) {
	for _, a := range spec.GetNeed() {
		part := q.opt.PartOfLargest(spec.Pool, a)
		class += fmt.Sprintf(" %s=%.0f", a.Name, math.Ceil(part*needParts))
		// Only workers may have more than all, and their sizes are not compared. Other programs
		// may leave so little memory that small needs differ, too.
		if part == 1 || a.Name == wire.Memory {
			class += fmt.Sprintf("/%d", bits.Len64(a.Amount-1))
		}
	}
	return class
}

// AwaitKeys makes the entry's next lane one for tasks with the same keys.
func (e *Entry) AwaitKeys() {
	e.keys = strconv.Quote(e.Spec.AttemptKey())
	for _, key := range e.Spec.AtMost {
		e.keys += fmt.Sprintf(" %q=%d", key.Name, key.Amount)
	}
}

// IsApart reports whether the entry has stepped aside.
func (e *Entry) IsApart() bool { return e.apart != "" }

// StepAsideForFailures makes the entry's next lane one for tasks that avoid the same machines.
func (e *Entry) StepAsideForFailures() { e.apart = fmt.Sprint(e.Series, len(e.Tried) > 0) }

// StepAsideForSpeed makes the entry's next lane one for tasks whose lengths are estimated together.
func (e *Entry) StepAsideForSpeed() { e.apart = fmt.Sprint(e.Key.Job) }

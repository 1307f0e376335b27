package queue

import (
	"fmt"
	"math"
	"math/bits"
	"strings"

	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file decides which tasks share a lane.

// needParts is into how many parts the largest machine is divided. Tasks whose needs lie in different
// parts stand in different lanes.
const needParts = 16

// groupOf returns the value of task.Lane.Group for an entry.
func groupOf(e *Entry) string {
	spec := e.Spec
	if e.Retried && spec.Array > 0 && ledger.RetriesKeepPlace(spec) { // its siblings wait for it
		return fmt.Sprintf("\x01%v\x00retry", e.Parent)
	}
	if !e.Parent.IsZero() && (e.Target != 0 || spec.Parallel > 0 || e.Schedule != "" && spec.Leased()) {
		return fmt.Sprintf("\x01%v\x00%d", e.Parent, e.Target)
	}
	named := ""
	switch {
	case spec.Place != nil:
		named = "\x04"
	case len(spec.Argv) == 0:
		input := len(spec.Args) > 0 || len(spec.Stdin) > 0 || len(spec.GetInput().GetId()) > 0
		named = fmt.Sprintf("\x02%s\x00%t %t %t %q\x00", spec.Name, input, len(spec.GetFiles().GetId()) > 0, spec.Admin, spec.Groups)
	}
	if spec.Pool != "" {
		named += "\x08" + spec.Pool + "\x00"
	} else if !e.Alarm && ledger.IsHook(spec) { // workers do not get it
		named += "\x09"
	}
	if spec.Signal != "" || spec.Environment != nil || len(spec.Avoid) > 0 { // not all machines get it
		named += fmt.Sprint("\x0a", spec.Signal != "", spec.Environment != nil, spec.Avoid)
	}
	if spec.Replicate {
		named += "\x0c"
	}
	if ledger.Closed(spec) {
		named += "\x0b" + spec.User + "\x00"
	}
	if spec.Leased() {
		named += "\x06"
	}
	if spec.Urgent {
		named += "\x08"
	}
	if e.Alarm {
		named += "\x07"
	}
	if spec.On == "" && len(spec.Where) == 0 && spec.Prefer == "" {
		return named
	}
	return named + spec.On + "\x00" + spec.Prefer + "\x00" + strings.Join(spec.Where, "\x00")
}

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
		class += fmt.Sprintf("%s=%.0f\x00", a.Name, math.Ceil(part*needParts))
		// Only workers may have more than all, and their sizes are not compared. Other programs
		// may leave so little memory that small needs differ, too.
		if part == 1 || a.Name == wire.Memory {
			class += fmt.Sprint(bits.Len64(a.Amount-1), "\x00")
		}
	}
	return class
}

// AwaitKeys makes the entry's next lane one for tasks with the same keys.
func (e *Entry) AwaitKeys() {
	e.keys = e.Spec.Exclusive
	for _, key := range e.Spec.AtMost {
		e.keys += fmt.Sprintf("\x00%s=%d", key.Name, key.Amount)
	}
}

// IsApart reports whether the entry has stepped aside.
func (e *Entry) IsApart() bool { return e.apart != "" }

// StepAsideForFailures makes the entry's next lane one for tasks that avoid the same machines.
func (e *Entry) StepAsideForFailures() { e.apart = fmt.Sprint(e.Series, len(e.Tried) > 0) }

// StepAsideForSpeed makes the entry's next lane one for tasks whose lengths are estimated together.
func (e *Entry) StepAsideForSpeed() { e.apart = fmt.Sprint(e.Key.Job) }

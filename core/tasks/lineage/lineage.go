// Package lineage says what has become of the work of a task, in the task itself and in its retries.
//
// The work of a task consists of units: the lines of a list, the numbers of an array, the machines of a task
// for all machines, or else the task as a whole. Each retry tries some of the units again.
//
// A task and all that repeat it, directly or not, share one original: the first of them. The retries of a task are
// the later ones among these, if the owner or an administrator has requested them. So a second retry can supply what the
// first one lacks, but no task gets its results from an earlier one.
package lineage

import (
	"bytes"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/wire"
)

// Counting returns the tasks among all retries of its original that count as retries of t.
func Counting(t *wire.Task, all []*wire.Task) []*wire.Task {
	return slices.DeleteFunc(slices.Clone(all), func(r *wire.Task) bool {
		return r.Order <= t.Order || !r.Spec.GetRetry().GetByOwnerOrAdmin()
	})
}

// A Reader reads the rest of the records of tasks.
type Reader interface {
	// Elements returns the elements of a task, in order.
	Elements(core.TaskID) ([]*wire.Task, error)
	// Items returns the lines of a task.
	Items(*wire.Blob) (*items.List, error)
}

// Units returns the units of a task that is no element, with their tries in it and in its retries, which
// must be in the order of their submits.
func Units(r Reader, t *wire.Task, retries []*wire.Task) ([]Unit, error) {
	runs := make([]run, 1+len(retries))
	for i, task := range append([]*wire.Task{t}, retries...) {
		var err error
		runs[i], err = readRun(r, task)
		if err != nil {
			return nil, err
		}
	}
	switch {
	case t.Spec.All:
		return machineUnits(runs), nil
	case t.Spec.Array > 0:
		return numberedUnits(runs), nil
	}
	return []Unit{wholeUnit(runs)}, nil
}

// A run is a task with the elements that it has begun.
type run struct {
	task     *wire.Task
	elements []*wire.Task
	items    *items.List // nil if it has no lines
}

func readRun(r Reader, t *wire.Task) (run, error) {
	out := run{task: t}
	var err error
	if t.Elements > 0 && !t.Held {
		out.elements, err = r.Elements(core.TaskID(t.Id))
	}
	if err == nil && t.Spec.Items != nil {
		out.items, err = r.Items(t.Spec.Items)
	}
	return out, err
}

// item returns the line or the number of element n.
func (r run) item(n uint32) items.Item {
	if r.items != nil {
		if item, ok := r.items.At(n); ok {
			return item
		}
	}
	return items.Item{N: n}
}

// try returns the try of a unit in the run, given the records of its steps. There are none if the run has not
// begun the unit.
func (r run) try(steps ...*wire.Task) Try {
	try := Try{Task: r.task, State: stateOf(steps)}
	for _, step := range steps {
		if name := ledger.StepName(step); try.Record == nil || name == "command" {
			try.Record = step
		}
	}
	switch {
	case try.State == Succeeded:
	case !ledger.IsFinal(r.task.Status):
		try.State = Open
	case r.task.Status == ledger.Succeeded && try.State == Failed:
		try.State = Skipped
	}
	return try
}

func wholeUnit(runs []run) Unit {
	var u Unit
	for _, r := range runs {
		u.Tries = append(u.Tries, r.try(r.task))
	}
	return u
}

func numberedUnits(runs []run) []Unit {
	first := runs[0]
	units := make([]Unit, first.task.Spec.Array)
	byNumber := make(map[uint32]int, len(units))
	for i := range units {
		n := uint32(i + 1)
		units[i] = Unit{N: n, Item: first.item(n)}
		byNumber[units[i].Item.N] = i
	}
	for _, r := range runs {
		sameLines := bytes.Equal(r.task.Spec.Items.GetId(), first.task.Spec.Items.GetId())
		for i := range int(r.task.Spec.Array) {
			at, found := i, i < len(units)
			if !sameLines {
				at, found = byNumber[r.item(uint32(i+1)).N]
			}
			if !found {
				continue
			}
			begun := r.elements[min(i, len(r.elements)):min(i+1, len(r.elements))]
			units[at].Tries = append(units[at].Tries, r.try(begun...))
		}
	}
	return units
}

// machines returns the machines of a run of a task for all machines, and the steps on each. A machine that was
// still busy with an earlier run of the schedule does not count.
func (r run) machines() (ids []uint64, steps map[uint64][]*wire.Task) {
	steps = map[uint64][]*wire.Task{}
	for _, e := range r.elements {
		if steps[e.Target] == nil {
			ids = append(ids, e.Target)
		}
		steps[e.Target] = append(steps[e.Target], e)
	}
	for _, m := range r.task.Missing {
		if m.Why != ledger.StillBusy {
			ids = append(ids, m.Node)
		}
	}
	return ids, steps
}

// hasBegun reports whether a task for all machines has chosen its machines.
func (r run) hasBegun() bool { return len(r.elements)+len(r.task.Missing) > 0 }

// machineUnits returns a unit for each machine of the first run that has begun.
func machineUnits(runs []run) []Unit {
	begun := slices.IndexFunc(runs, run.hasBegun)
	if begun < 0 {
		return []Unit{wholeUnit(runs)}
	}
	ids, _ := runs[begun].machines()
	units := make([]Unit, len(ids))
	for i, r := range runs {
		own, steps := r.machines()
		if !r.hasBegun() {
			own = r.task.Spec.Among
		}
		for at, id := range ids {
			if len(own) > 0 && !slices.Contains(own, id) {
				continue
			}
			try := r.try(steps[id]...)
			units[at].Machine = core.NodeID(id)
			units[at].Tries = append(units[at].Tries, try)
			if i == 0 {
				units[at].N = try.Record.GetN()
			}
		}
	}
	return units
}

package task

import (
	"cmp"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A Payload is the files that a task brings. The zero value stands for no files.
type Payload struct {
	// Bytes is how much room they take at most, and MinBytes how much at least.
	Bytes, MinBytes uint64
	// Input is the size of the task's standard input. It is no part of Bytes, because a machine stores it once for
	// all attempts, may have it already, and may keep it on another disk.
	Input uint64
	// List is the parent of an element, and Weight the size of the element's own files over the mean of that list.
	List   core.TaskID
	Weight float64
}

// PayloadOf returns the files that a task brings.
func PayloadOf(t *wire.Task) Payload {
	spec := t.Spec
	files := min(spec.GetFiles().GetSize(), core.MaxBlobSize)
	input := min(spec.GetInput().GetSize(), core.MaxBlobSize)
	if files+input == 0 || ledger.IsCheck(t) {
		return Payload{}
	}
	p := Payload{Input: input}
	if t.N > 0 {
		p.List = core.TaskID(t.Parent)
		p.Weight = cmp.Or(spec.LineWeight(t.N), 1)
	}
	least, most := files, files
	switch {
	case t.N == 0 || spec.Items == nil:
	case spec.LineSizes != nil:
		least, most = spec.LineSizes.Bounds(t.N)
	default: // it was submitted below core.FeaturesLineSizes, so nobody knows which files the lines share
		least = 0
		most = uint64(p.Weight * float64(files) / float64(max(1, spec.Array)))
	}
	p.MinBytes = min(least, files)
	p.Bytes = max(min(1, files), min(most, files))
	return p
}

// Total returns how many bytes a machine may need for the task.
func (p Payload) Total() uint64 { return p.Bytes + p.Input }

package task

import (
	"cmp"

	"hb/core"
	"hb/core/wire"
)

// A Payload is the files that a task brings. The zero value stands for no files.
type Payload struct {
	// Bytes is how much room they take at most, and MinBytes how much at least.
	Bytes, MinBytes uint64
	// List is the parent of an element, and Weight the size of the element's own files over the mean of that list.
	List   core.TaskID
	Weight float64
}

// PayloadOf returns the files that a task brings.
func PayloadOf(t *wire.Task) Payload {
	spec := t.Spec
	files := min(spec.GetFiles().GetSize(), core.MaxBlobSize)
	input := min(spec.GetInput().GetSize(), core.MaxBlobSize)
	if files+input == 0 {
		return Payload{}
	}
	var p Payload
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
	p.MinBytes = min(least, files) + input
	p.Bytes = max(1, min(most, files)+input)
	return p
}

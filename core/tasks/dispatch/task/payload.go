package task

import (
	"hb/core"
	"hb/core/wire"
)

// A Payload is the files that a task brings. Only the sizes of one list can be compared, since the leader
// knows them only relative to its mean. The zero value stands for no files.
type Payload struct {
	List core.TaskID // of an element; zero for a single task
	Size float64     // of an element over the mean of its list; of a single task in bytes
}

func payloadOf(spec *wire.Spec, list core.TaskID, n uint32) Payload {
	bytes := spec.GetFiles().GetSize() + spec.GetInput().GetSize()
	switch {
	case bytes == 0:
		return Payload{}
	case n == 0:
		return Payload{Size: float64(bytes)}
	case spec.LineWeight(n) > 0:
		return Payload{list, spec.LineWeight(n)}
	}
	return Payload{list, 1}
}

// PayloadOf returns the files that a task brings.
func PayloadOf(t *wire.Task) Payload { return payloadOf(t.Spec, JobOf(t).Parent, t.N) }

// Payload returns the files that the task brings.
func (t *Info) Payload() Payload { return payloadOf(t.Spec, t.Parent, t.N) }

// SizeIn returns the payload's size if it can be compared with those of a list, or else 0.
func (p Payload) SizeIn(list core.TaskID) float64 {
	if p.List != list {
		return 0
	}
	return p.Size
}

package ledger

import (
	"iter"

	"google.golang.org/protobuf/encoding/protowire"

	"hb/core"
	"hb/core/wire"
)

// An Outline holds the few fields of an element by which a long list is counted and searched.
// Reading them takes a small part of the time that decoding the record does.
type Outline struct {
	Status string
	Node   core.NodeID // of the last attempt, or else the element's target, or 0
	MaxRSS int64       // of the result, in bytes; may be 0 until the whole task has ended

	// The record is decoded, or encoded, or the result of read(n).
	decoded *wire.Task
	encoded []byte
	read    func(n int) (*wire.Task, error)
	n       int
}

// Stored returns o as the outline of the record that read(n) returns.
func (o Outline) Stored(read func(n int) (*wire.Task, error), n int) Outline {
	o.read, o.n = read, n
	return o
}

// The numbers of the fields that an Outline is read from.
const (
	taskStatusField   = 3
	taskAttemptsField = 5
	taskResultField   = 9
	taskTargetField   = 42
	attemptNodeField  = 3
	resultMaxRSSField = 13
)

// ParseOutline returns the outline of an element's encoded record, to which it keeps a reference.
// It stops at the first malformed field; Record reports the error.
func ParseOutline(encoded []byte) Outline { return parseOutline(encoded, taskResultField) }

// parseOutline is like ParseOutline, but skips the fields numbered above last once it knows the
// element's node. It relies on fields being encoded in the order of their numbers.
func parseOutline(encoded []byte, last protowire.Number) Outline {
	o := Outline{encoded: encoded}
	for rest := encoded; len(rest) > 0; {
		var number protowire.Number
		var value []byte
		number, value, rest = nextField(rest)
		switch {
		case number > last && o.Node != 0:
			return o
		case number == taskStatusField:
			o.Status = Succeeded // saves the allocation for most elements
			if string(value) != Succeeded {
				o.Status = string(value)
			}
		case number == taskAttemptsField:
			node, _ := protowire.ConsumeFixed64(findField(value, attemptNodeField))
			o.Node = core.NodeID(node)
		case number == taskTargetField:
			node, _ := protowire.ConsumeFixed64(value)
			o.Node = core.NodeID(node)
		case number == taskResultField:
			size, _ := protowire.ConsumeVarint(findField(value, resultMaxRSSField))
			o.MaxRSS = int64(size)
		}
	}
	return o
}

// nextField splits the first field off an encoded message. The value has no length prefix. If the
// field is malformed, all results are zero.
func nextField(message []byte) (number protowire.Number, value, rest []byte) {
	number, kind, n := protowire.ConsumeTag(message)
	if n < 0 {
		return 0, nil, nil
	}
	rest = message[n:]
	if kind == protowire.BytesType {
		value, n = protowire.ConsumeBytes(rest)
	} else {
		n = protowire.ConsumeFieldValue(number, kind, rest)
		value = rest[:max(n, 0)]
	}
	if n < 0 {
		return 0, nil, nil
	}
	return number, value, rest[n:]
}

// findField returns the value of a field of an encoded message, or nil.
func findField(message []byte, wanted protowire.Number) []byte {
	for len(message) > 0 {
		number, value, rest := nextField(message)
		if number == wanted {
			return value
		}
		message = rest
	}
	return nil
}

// OutlineOf returns the outline of an element's record.
func OutlineOf(t *wire.Task) Outline {
	o := Outline{Status: t.Status, Node: core.NodeID(t.Target), MaxRSS: t.Result.GetMaxRssBytes(), decoded: t}
	if n := len(t.Attempts); n > 0 {
		o.Node = core.NodeID(t.Attempts[n-1].Node)
	}
	return o
}

// Record returns the whole record of the element, given the spec of its task.
func (o Outline) Record(spec *wire.Spec) (*wire.Task, error) {
	if o.decoded != nil {
		return o.decoded, nil
	}
	if o.read != nil {
		return o.read(o.n)
	}
	t := &wire.Task{}
	err := wire.UnmarshalLong(o.encoded, t)
	t.Spec = spec
	return t, err
}

// Outlines returns the outlines of a task's elements as they are now, in order. The sequence may
// be read while the ledger changes.
func Outlines(s *State, parent core.TaskID) iter.Seq[Outline] {
	e := s.tasks.byID[parent]
	if e == nil || e.task.GetHeld() {
		return View(nil).outlines
	}
	if e.past != nil {
		return e.past.outlines
	}
	at, _ := s.tasks.all.find(e.submitted()) // its elements follow it
	return viewOf(s.tasks.all.entries()[at+1:][:e.task.Elements]).outlines
}

func (p *past) outlines(yield func(Outline) bool) {
	p.each(func(_ uint32, packed []byte) bool { return yield(ParseOutline(unframed(packed))) })
}

func (v View) outlines(yield func(Outline) bool) {
	for _, k := range v {
		if !yield(k.outline()) {
			return
		}
	}
}

func (k kept) outline() Outline {
	if k.past != nil {
		return parseOutline(unframed(k.past.packed), taskAttemptsField)
	}
	return OutlineOf(k.task)
}

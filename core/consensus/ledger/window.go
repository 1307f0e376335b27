package ledger

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Tasks whose elements have an item each (Spec.items) may have very many. They are opened in
// a window: a task begins with the records of the first, and with the end of one, in the same
// command, comes that of the next. Elements of a parent's record is how many it has so far.
// Each counts as let go when it is opened: what others submit meanwhile has its turn before
// it, and does not wait until a hundred thousand lines are through.

const (
	// MaxItems is how many elements a task has at most that has items for them.
	MaxItems = 100_000
	// windowMost is how many of them are open at once at most, and windowEach how many for each
	// member that is up: more than it runs, with what it is given ahead of time. As all of the
	// ledger's bounds they must be the same on all members.
	windowMost = 4096
	windowEach = 512
	// elementTails is what the results of all elements of one task keep of their output.
	elementTails = 32 << 20
	// From core.FeaturesHistory on they keep fewerTails of each stream, but leastTail each: enough
	// for a short result or a last complaint. The rest is on the member that ran them.
	fewerTails = 512 << 10
	leastTail  = 128
)

// MostElements is how many elements an array may have.
func MostElements(spec *wire.Spec) uint32 {
	if spec.GetItems() != nil {
		return MaxItems
	}
	return MaxElements
}

// opens is with how many elements an array begins.
func (s *State) opens(spec *wire.Spec) int {
	if spec.Items == nil {
		return int(spec.Array)
	}
	return min(int(spec.Array), s.window())
}

// window is how many of a task's elements are to be open now.
func (s *State) window() int { return min(s.bounds.window, windowEach*max(1, s.directory.CountUp())) }

// openNext makes the records of the next elements of a task, if there are any, and they shall
// still begin.
func (s *State) openNext(o *Outcome, p *wire.Task) {
	if p.Spec.Items == nil || p.Status == Cancelling || gaveUp(p) {
		return
	}
	for most := s.window(); p.Elements < p.Spec.Array && int(p.Elements-p.Done) < most; {
		p.Elements++
		s.addElement(o, p, p.Elements, 0, s.wall)
	}
}

// gaveUp says whether so many elements have failed that no other begins.
func gaveUp(p *wire.Task) bool {
	most := FailureLimit(p.Spec)
	return most > 0 && p.Failed >= most
}

// addElement makes the record of an element, for a member or for any, which is let go at a
// time.
func (s *State) addElement(o *Outcome, p *wire.Task, n uint32, target core.NodeID, released int64) {
	id := ElementID(core.TaskID(p.Id), n)
	t := &wire.Task{
		Id: id[:], Spec: p.Spec, Status: Queued, Index: p.Index, Order: p.Order, SubmittedNanos: p.SubmittedNanos,
		Parent: p.Id, N: n, Target: uint64(target), Cause: p.Cause, ReleasedNanos: released, By: p.By, Origin: p.Origin,
		Pinned: p.Pinned,
	}
	t.NotBeforeNanos = s.elementJitter(p, t)
	s.tasks.add(t)
	s.tasks.reviewWaiters(id)
	o.Also = append(o.Also, t)
}

// queuedOf are the elements of a task that wait, in order.
func (x *index) queuedOf(parent *entry) []*entry { return slices.Collect(x.eachQueuedOf(parent)) }

// eachQueuedOf yields the entries of queuedOf. The caller must not change the queue meanwhile.
func (x *index) eachQueuedOf(parent *entry) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		first := parent.submitted()
		first.n = 1
		at, _ := x.queued.find(first)
		for _, e := range x.queued.entries()[at:] {
			place := e.submitted()
			if place.at != first.at || place.cause != first.cause || place.n == 0 || !yield(e) {
				return
			}
		}
	}
}

// assignedOf are those that a member has, in the order of their grants.
func (x *index) assignedOf(parent *entry) (list []*entry) {
	if parent.out == 0 {
		return nil
	}
	for _, e := range byFence(x.granted) {
		if string(e.task.Parent) == string(parent.task.Id) {
			list = append(list, e)
		}
	}
	return list
}

// end is when an element has ended: at a position in the log.
type end struct {
	final uint64
	n     uint32
}

func (a end) compare(b end) int { return cmp.Or(cmp.Compare(a.final, b.final), cmp.Compare(a.n, b.n)) }

// noteEnd notes the end of an element with its parent, behind those before it.
func (parent *entry) noteEnd(t *wire.Task) {
	parent.ends = append(parent.ends, end{t.Final, t.N})
	for at := len(parent.ends) - 1; at > 0 && parent.ends[at].compare(parent.ends[at-1]) < 0; at-- {
		parent.ends[at], parent.ends[at-1] = parent.ends[at-1], parent.ends[at]
	}
}

// Ended is how many elements of a task have ended, and whether it has itself.
func (s *State) Ended(parent core.TaskID) (elements int, over, known bool) {
	e := s.tasks.find(parent)
	if e == nil {
		return 0, false, false
	}
	return len(e.ends), e.past != nil, true
}

// EndedElements are the elements of a task that have ended, in the order of their ends, behind
// so many and at most so many.
func (s *State) EndedElements(parent core.TaskID, after, most int) (list []*wire.Task) {
	e := s.tasks.find(parent)
	if e == nil || after >= len(e.ends) {
		return nil
	}
	for _, end := range e.ends[after:min(len(e.ends), after+most)] {
		t, _ := s.Task(ElementID(parent, end.n))
		list = append(list, t)
	}
	return list
}

// ElementsLater returns a function for the records of a task's elements as they are now: those
// after the first skip, up to the limit. It is safe to call while the ledger changes.
func (s *State) ElementsLater(parent core.TaskID, skip, most int) func() []*wire.Task {
	e, ok := s.tasks.byID[parent]
	if !ok || e.task.GetHeld() {
		return func() []*wire.Task { return nil }
	}
	if past := e.past; past != nil {
		return func() (list []*wire.Task) {
			if skip < int(past.elements) {
				past.eachFrom(uint32(skip+1), func(_ uint32, packed []byte) bool {
					list = append(list, unpack(packed, past.spec))
					return len(list) < most
				})
			}
			return list
		}
	}
	at, _ := s.tasks.all.find(e.submitted()) // its elements follow it
	rest := s.tasks.all.entries()[at+1:][:e.task.Elements]
	rest = rest[min(skip, len(rest)):]
	now := viewOf(rest[:min(most, len(rest))])
	return func() []*wire.Task { return slices.Collect(now.All()) }
}

// tailOf is how much of each stream the result of a task keeps. That of one among very many
// keeps less, since all of them are kept as long as the newest.
func (s *State) tailOf(spec *wire.Spec) int {
	if spec.GetArray() == 0 || s.features < core.FeaturesItems {
		return KeepTail
	}
	if s.archives() {
		return TailOf(spec)
	}
	return min(KeepTail, elementTails/2/int(spec.Array))
}

// TailOf returns how much of each stream the result of a task keeps from core.FeaturesHistory on.
func TailOf(spec *wire.Spec) int {
	return min(KeepTail, max(leastTail, fewerTails/int(max(1, spec.GetArray()))))
}

// Brief is a result of a task as its record will have it, so that the log has no more.
func (s *State) Brief(task core.TaskID, r *wire.Result) *wire.Result {
	if e := s.tasks.find(task); e != nil && r != nil {
		return cut(r, s.tailOf(e.spec()))
	}
	return r
}

// checkWindow checks the elements of an open task, of which so many have ended.
func (s *State) checkWindow(e *entry, done int) error {
	p := e.task
	if open := int(p.Elements) - done; p.Spec.Items != nil && (p.Elements > p.Spec.Array || open > s.bounds.window) {
		return fmt.Errorf("task %v has %d elements of %d, %d of them open", e.id(), p.Elements, p.Spec.Array, open)
	}
	return checkEnds(e, done)
}

// checkEnds checks the order in which so many elements of a task have ended.
func checkEnds(e *entry, done int) error {
	if len(e.ends) != done || !slices.IsSortedFunc(e.ends, end.compare) {
		return fmt.Errorf("task %v: %d elements have ended, %d of them in order", e.id(), done, len(e.ends))
	}
	return nil
}

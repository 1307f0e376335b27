package ledger

import (
	"cmp"
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Below core.FeaturesOwnIDs, an element can get an ID that another record has. The ID then means the
// element, and the other record is hidden until the element's task has ended. Logs and snapshots of
// those levels must give the same state as they always have, so the ledger keeps both records. It
// therefore finds the parent and the siblings of an element by their position, never by their ID.
//
// No command can reach a hidden task, so it cannot end by itself. The ledger ends such tasks
// once the cluster has reached that level.

// addID enters a record under its ID.
func (x *index) addID(e *entry) {
	id := e.id()
	delete(x.fresh, id)
	other := x.byID[id]
	switch {
	case other == nil:
		x.byID[id] = e
	case compareCreated(e, other) > 0:
		x.byID[id] = e
		x.hidden[id] = append(x.hidden[id], other)
	default:
		x.hidden[id] = append(x.hidden[id], e)
	}
}

// removeID undoes addID. A record that e has hidden gets the ID back.
func (x *index) removeID(e *entry) {
	id := e.id()
	if x.byID[id] != e {
		removeFrom(x.hidden, id, e)
		return
	}
	if len(x.hidden[id]) == 0 {
		delete(x.byID, id)
		return
	}
	next := slices.MaxFunc(x.hidden[id], compareCreated)
	removeFrom(x.hidden, id, next)
	x.byID[id] = next
	delete(x.fresh, id)
}

// compareCreated orders two records with one ID by when they were created. Only an element can be
// the later one, because a task under an ID that is in use is refused.
func compareCreated(a, b *entry) int {
	s, t := a.record(), b.record()
	return cmp.Or(
		cmp.Compare(min(s.N, 1), min(t.N, 1)),
		cmp.Compare(max(s.SubmittedNanos, s.ReleasedNanos), max(t.SubmittedNanos, t.ReleasedNanos)),
		compareSubmitted(a, b),
	)
}

// isHidden reports whether the ID of e means another record.
func (x *index) isHidden(e *entry) bool {
	return len(x.hidden) > 0 && slices.Contains(x.hidden[e.id()], e)
}

// hasTask reports whether a task that is no element has this ID, even if it is hidden.
func (x *index) hasTask(id core.TaskID) bool {
	isTask := func(e *entry) bool { return e != nil && !e.isElement() }
	return isTask(x.byID[id]) || slices.ContainsFunc(x.hidden[id], isTask)
}

// taskOf returns the entry of an element's parent, or of t itself if it is no element. It returns nil
// if there is none.
func (x *index) taskOf(t *wire.Task) *entry {
	return x.all.get(place{at: t.Order, cause: t.Cause})
}

// elementsOf returns the first count elements of a task that has not been folded. The slice is valid
// until the index changes.
func (x *index) elementsOf(parent *entry, count uint32) []*entry {
	at, _ := x.all.find(parent.submitted())
	following := x.all.entries()[at+1:]
	return following[:min(len(following), int(count))]
}

// endHidden ends the hidden tasks that are open, and reports whether there were any.
func (s *State) endHidden(o *Outcome) bool {
	isOpen := func(e *entry) bool {
		return e.past == nil && (!isParent(e.task) || e.task.Status != Cancelling)
	}
	var open []*entry
	for _, list := range s.tasks.hidden {
		for _, e := range list {
			if isOpen(e) {
				open = append(open, e)
			}
		}
	}
	slices.SortFunc(open, compareSubmitted)
	for _, e := range open {
		if !isOpen(e) || !s.tasks.isHidden(e) { // an earlier end may have changed that
			continue
		}
		why := "its ID was also given to " + Name(s.tasks.byID[e.id()].record())
		s.endOpen(o, e, Unknown, why)
	}
	return len(open) > 0
}

// endOpen ends a task without a result, and leaves o.Task as it is. A task with elements is cancelled instead.
func (s *State) endOpen(o *Outcome, e *entry, status, why string) {
	subject := o.Task
	switch t := revise(e.task); {
	case t.Held:
		t.Held, t.Elements = false, 0
		s.end(o, e, t, status, why, nil)
	case isParent(t):
		s.cancelElements(o, e, Cancelled+": "+why)
	case t.Status == Queued:
		s.end(o, e, t, status, why, nil)
	default:
		s.end(o, e, closeAttempt(t, Requeued, nil), status, why, nil)
	}
	o.Also = append(o.Also, o.Task)
	o.Task = subject
}

// lostElement returns a record for the next element of a task that has ended, if t is the record of
// another task with that element's ID. Releases up to 0.6 stored such a record in the element's place.
func lostElement(p *past, t *wire.Task) (*wire.Task, bool) {
	n := p.loaded + 1
	id := ElementID(p.id, n)
	own := t.Order == p.submitted.at && t.Cause == p.submitted.cause
	if n > p.elements || own || string(t.Id) != string(id[:]) {
		return nil, false
	}
	parent := p.unpack()
	return &wire.Task{
		Id: id[:], Parent: parent.Id, N: n, Index: parent.Index, Order: parent.Order, Cause: parent.Cause, By: parent.By,
		Status: Unknown, Reason: fmt.Sprintf("its ID was also given to element %d of another task", t.N),
		SubmittedNanos: parent.SubmittedNanos, EndedNanos: parent.EndedNanos, Final: parent.Final,
	}, true
}

// recount corrects the counts of the open tasks that are, or have been, hidden. Releases up to 0.6
// counted the ends of their elements for the record that hid them.
func (s *State) recount() {
	x := &s.tasks
	var parents []*entry
	for e := range x.all.each() {
		if e.task != nil && isParent(e.task) && len(e.ends) > int(e.task.Done) && (x.isHidden(e) || x.findFolded(e.id()) != nil) {
			parents = append(parents, e)
		}
	}
	o := &Outcome{Fence: core.NewFence(s.applied+1, 0) - 1} // after all commands of the last entry
	for _, e := range parents {
		p := revise(e.task)
		p.Done, p.Failed = 0, 0
		for _, element := range x.elementsOf(e, p.Elements) {
			if element.past != nil {
				count(p, element.record())
			}
		}
		s.openNext(o, p)
		s.endParent(o, e, p)
	}
	s.followEnds(o)
	clear(x.fresh)
}

package ledger

import (
	"cmp"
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

// compareCreated orders two records with one ID by when they were created. An element is always
// later than a task, because a task under an ID that is in use is refused.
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

// reviewWaiters enters the held tasks anew if one of them names the ID of a new element. That happens,
// at any level, if an earlier task had this ID. A member that loads a snapshot cannot tell the two
// apart and waits for the element, so all members must.
func (x *index) reviewWaiters(id core.TaskID) {
	if x.order.named[id] == 0 {
		return
	}
	for e := range x.all.each() {
		if e.task.GetHeld() {
			x.letGo(e)
			x.holdBack(e)
		}
	}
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
	if len(s.tasks.hidden) == 0 || s.features < core.FeaturesOwnIDs {
		return false
	}
	isOpen := func(e *entry) bool {
		return e.past == nil && (!isParent(e.task) || e.task.Status != Cancelling)
	}
	var open []*entry
	for _, list := range s.tasks.hidden { // sorted below, so the order does not matter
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

// endOpen ends an open task without a result, as a side effect of the command. If the task has
// elements, it cancels those, and the task ends with the last of them.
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
	if subject == nil || submitPlace(subject) != submitPlace(o.Task) {
		o.Task = subject
	}
}

// lostElement returns a record for element n of a task, if t stands in that element's place in a
// snapshot and is another record with its ID. Releases up to 0.6 could overwrite an element so.
func lostElement(parent *wire.Task, n uint32, t *wire.Task) (*wire.Task, bool) {
	if n > parent.GetElements() || parent.Held || t.Order == parent.Order && t.Cause == parent.Cause {
		return nil, false
	}
	id := ElementID(core.TaskID(parent.Id), n)
	if string(t.Id) != string(id[:]) {
		return nil, false
	}
	return &wire.Task{
		Id: id[:], Parent: parent.Id, N: n, Index: parent.Index, Order: parent.Order, Cause: parent.Cause, By: parent.By,
		Status: Unknown, Reason: "its record was overwritten by that of another task with its ID",
		SubmittedNanos: parent.SubmittedNanos, EndedNanos: max(parent.SubmittedNanos, parent.EndedNanos), Final: max(parent.Order, parent.Final),
	}, true
}

// recount corrects the counts of open tasks. Releases up to 0.6 counted the end of a hidden task's
// element for the record that hid it.
func (s *State) recount() error {
	x := &s.tasks
	var parents []*entry
	for e := range x.all.each() {
		if e.task == nil || !isParent(e.task) || e.task.Held {
			continue
		}
		if err := s.checkFamily(e); err != nil {
			return err
		}
		if len(e.ends) != int(e.task.Done) || e.task.Done == e.task.Elements {
			parents = append(parents, e)
		}
	}
	o := s.afterLastEntry()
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
	return nil
}

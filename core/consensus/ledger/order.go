package ledger

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// This file is what tasks wait for before they may be given to a member: other tasks,
// and a time. A task that waits so is held: queued, with Held set, and in none of the
// rows from which tasks are assigned. When a task ends, those that waited for it are let
// go, or cancelled, in the same command; so nothing of it can be forgotten by a leader.
//
// Tasks wait only for tasks that were submitted before them, so that there is no
// cycle. And what a held task waits for is open: once it has ended as it should it
// does not matter any more, and its record may be dropped as any other.

// Held is the status that people see of a task that waits for others, or for its time. In
// the log it is Queued.
const Held = "held"

// order is the held tasks by what they wait for.
type order struct {
	after    map[core.TaskID]*line // by what has not ended yet; by order of submit
	named    map[core.TaskID]int   // how often they name an ID, also one that they no longer wait for
	due      line                  // those that wait for nothing but their time, by that
	keyed    line                  // those that wait for an exclusive key; see exec_key.go
	yielding line                  // the cancelled tasks that still hold such a key
	held     int                   // how many there are in all
	planned  int                   // elements that they will have, as of their submits
}

func newOrder() order {
	return order{
		after:    map[core.TaskID]*line{},
		named:    map[core.TaskID]int{},
		due:      line{key: (*entry).dueAt},
		keyed:    line{key: (*entry).submitted},
		yielding: line{key: (*entry).submitted},
	}
}

// dueAt is the place of a held task among those that wait for their time.
func (e *entry) dueAt() place {
	p := submitPlace(e.task)
	return place{at: uint64(e.task.Spec.AtNanos), order: p.at, cause: p.cause, n: p.n}
}

// waits reports whether a task is held now. What was submitted after it cannot be meant,
// but only another task under an ID that had expired.
func (x *index) waits(t *wire.Task, before []byte) bool {
	isAwaited := func(e *entry) bool { return e != nil && e.past == nil && e.submitted().at < t.Order }
	return isAwaited(x.byID[core.TaskID(before)]) || slices.ContainsFunc(x.hidden[core.TaskID(before)], isAwaited)
}

// holdBack enters a held task under all that it waits for.
func (x *index) holdBack(e *entry) {
	x.order.held++
	x.order.planned += int(e.task.Elements)
	e.awaits = 0
	if takesKey(e.task.Spec) {
		x.order.keyed.insert(e)
		return
	}
	for id := range prerequisites(e.task.Spec) {
		x.order.named[core.TaskID(id)]++
		if !x.waits(e.task, id) {
			continue
		}
		row := x.waitersOf(core.TaskID(id))
		if _, twice := row.find(e.submitted()); !twice {
			row.insert(e)
			e.awaits++
		}
	}
	if e.awaits == 0 {
		x.order.due.insert(e)
	}
}

// waitersOf returns the row of the tasks that wait for a task, and creates it if there is none.
func (x *index) waitersOf(id core.TaskID) *line {
	if x.order.after[id] == nil {
		x.order.after[id] = &line{key: (*entry).submitted}
	}
	return x.order.after[id]
}

// letGo takes it out again.
func (x *index) letGo(e *entry) {
	x.order.held--
	x.order.planned -= int(e.task.Elements)
	if takesKey(e.task.Spec) {
		x.order.keyed.remove(e)
		return
	}
	for id := range prerequisites(e.task.Spec) {
		x.order.named[core.TaskID(id)]--
		if x.order.named[core.TaskID(id)] == 0 {
			delete(x.order.named, core.TaskID(id))
		}
	}
	if e.awaits == 0 {
		x.order.due.remove(e)
		return
	}
	for id := range prerequisites(e.task.Spec) {
		row := x.order.after[core.TaskID(id)]
		if row == nil {
			continue
		}
		if _, there := row.find(e.submitted()); there {
			row.remove(e)
		}
		if row.len() == 0 {
			delete(x.order.after, core.TaskID(id))
		}
	}
}

// prerequisites are the IDs of all tasks that a spec names as to come before it.
func prerequisites(spec *wire.Spec) func(func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for _, list := range [][][]byte{spec.After, spec.AfterEnded} {
			for _, id := range list {
				if !yield(id) {
					return
				}
			}
		}
	}
}

// checkIDs refuses what cannot be IDs.
func checkIDs(spec *wire.Spec) *wire.Verdict {
	for id := range prerequisites(spec) {
		if len(id) != len(core.TaskID{}) {
			return refuse(core.CodeBadInput, "after a task with an ID of %d bytes: %d are needed", len(id), len(core.TaskID{}))
		}
	}
	return nil
}

// Waits reports whether a spec names anything to wait for.
func Waits(spec *wire.Spec) bool {
	return spec.GetAtNanos() != 0 || len(spec.GetAfter())+len(spec.GetAfterEnded()) > 0
}

// InVain refuses a task that would wait for ever, or could only be cancelled. Met are those that it
// waits for which are in the history, and have ended as they should.
func (s *State) InVain(spec *wire.Spec, met ...[]byte) *wire.Verdict {
	for id := range prerequisites(spec) {
		if s.lookup(id) == nil && !slices.ContainsFunc(met, func(m []byte) bool { return string(m) == string(id) }) {
			return s.unheard(core.TaskID(id))
		}
	}
	for _, id := range spec.After {
		if e := s.lookup(id); e != nil && IsFinal(e.status()) && e.status() != Succeeded {
			return NotAfter(e.record())
		}
	}
	return nil
}

// NotAfter returns the refusal of a task whose dependency has not succeeded.
func NotAfter(t *wire.Task) *wire.Verdict {
	v := refuse(core.CodeNo, "it cannot start after task %s, which %s", Name(t), endWords(t))
	v.Hint = "--after-ended also follows a task that did not succeed"
	return v
}

// endWords says how a task has ended, behind its name.
func endWords(t *wire.Task) string {
	switch {
	case t.Reason == "":
		return "has ended: " + t.Status
	case ReasonCause(t) == core.CauseCancelled:
		return "was " + t.Reason
	}
	return fmt.Sprintf("has ended: %s, %s", t.Status, t.Reason)
}

// mustWait reports whether a new task is held.
func (s *State) mustWait(t *wire.Task) bool {
	if takesKey(t.Spec) {
		return s.tasks.holders[t.Spec.Exclusive] != nil
	}
	if t.Spec.AtNanos > s.wall {
		return true
	}
	for id := range prerequisites(t.Spec) {
		if s.tasks.waits(t, id) {
			return true
		}
	}
	return false
}

// followEnds lets go, or cancels, what has waited for the tasks that a command has
// ended, and what has waited for those, and has schedules make tasks of these ends: the
// list grows on the way.
func (s *State) followEnds(o *Outcome) {
	for len(o.ended) > 0 {
		var tainted []*entry
		for next := 0; next < len(o.ended); next++ {
			tainted = append(tainted, s.followEnd(o, o.ended[next])...)
			s.answerEnd(o, o.ended[next])
		}
		for _, e := range tainted { // only now, because a changed task no longer waits for those that have ended
			provenance{s}.taint(e)
		}
		o.ended = nil
		s.release(o)
	}
}

// followEnd settles what one end means to those that waited for it. It returns those that the
// caller must taint.
func (s *State) followEnd(o *Outcome, before *wire.Task) (tainted []*entry) {
	id := core.TaskID(before.Id)
	row := s.tasks.order.after[id]
	if row == nil {
		return nil
	}
	delete(s.tasks.order.after, id)
	taints := provenance{s}.taintsWaiters(before)
	for e := range row.each() {
		if s.tasks.waits(e.task, before.Id) { // for another record with this ID; see duplicates.go
			s.tasks.waitersOf(id).insert(e)
			continue
		}
		if e.awaits--; e.awaits == 0 {
			s.tasks.order.due.insert(e)
		}
		if before.Status != Succeeded && slices.ContainsFunc(e.task.Spec.After, func(b []byte) bool { return core.TaskID(b) == id }) {
			if taints {
				provenance{s}.taint(e)
			}
			s.endHeld(o, e, fmt.Sprintf("after %s: %s", Name(before), before.Status))
		} else if taints {
			tainted = append(tainted, e)
		}
	}
	return tainted
}

// endHeld cancels a task that waits, together with the elements that it never had.
func (s *State) endHeld(o *Outcome, e *entry, why string) *wire.Task {
	t := revise(e.task)
	t.Held, t.Elements = false, 0
	s.seal(o, t, Cancelled, why, nil)
	s.tasks.set(e, t)
	o.Also = append(o.Also, t)
	return t
}

// release lets all tasks go that wait for nothing any more: each takes its place in the
// queue, by its submit.
func (s *State) release(o *Outcome) {
	s.endAbsent(o)
	for due := &s.tasks.order.due; due.len() > 0; {
		e := due.entries()[0]
		if e.task.Spec.AtNanos > s.wall {
			return
		}
		s.begin(o, e)
	}
}

// begin lets a held task go, or ends it if it cannot begin.
func (s *State) begin(o *Outcome, e *entry) {
	if e.task.Spec.NoQueue && !reachable(s.Directory(), e.task.Spec) {
		s.endHeld(o, e, "no member that may run it is up, and it is not to wait for one")
		return
	}
	if e.task.Spec.All { // members may have joined since its submit
		if v := s.refuseIDs(e.id(), e.task.Spec); v != nil {
			s.endOpen(o, e, Failed, notStarted+": "+v.Message)
			return
		}
	}
	t := revise(e.task)
	t.Held, t.ReleasedNanos = false, s.wall
	targets, missing := s.split(t.Spec)
	if isParent(t) {
		t.Status, t.Elements, t.Missing = Running, uint32(len(targets)), missing
	}
	s.tasks.set(e, t)
	o.Also = append(o.Also, t)
	if isParent(t) {
		s.addElements(o, t, targets)
	}
}

// NextDue is the Unix time, in nanoseconds, at which the next task may begin that waits
// for nothing else, a delayed element gives up its member, or an alert is repeated; not ok: there is none.
func (s *State) NextDue() (nanos int64, ok bool) {
	ok = s.tasks.order.due.len() > 0
	if ok {
		nanos = s.tasks.order.due.entries()[0].task.Spec.AtNanos
	}
	for _, at := range []int64{s.nextAbsence(), alerts{s}.nextDue()} {
		if at != 0 && (!ok || at < nanos) {
			nanos = at
			ok = true
		}
	}
	return nanos, ok
}

// Held is how many tasks wait for others, or for their time.
func (s *State) Held() int { return s.tasks.order.held }

// checkHeld checks a held task against the index.
func (s *State) checkHeld(e *entry) error {
	x, pending := &s.tasks, map[string]bool{}
	if takesKey(e.task.Spec) {
		if x.order.keyed.get(e.submitted()) != e {
			return fmt.Errorf("task %v waits for its key, which the index does not say", e.id())
		}
		return nil
	}
	for id := range prerequisites(e.task.Spec) {
		if !x.waits(e.task, id) {
			continue
		}
		pending[string(id)] = true
		row := x.order.after[core.TaskID(id)]
		if row == nil {
			return fmt.Errorf("task %v waits for %v, which does not know", e.id(), core.TaskID(id))
		}
		if at, there := row.find(e.submitted()); !there || row.entries()[at] != e {
			return fmt.Errorf("task %v waits for %v, which knows of others", e.id(), core.TaskID(id))
		}
	}
	at, isDue := x.order.due.find(e.dueAt())
	if len(pending) != e.awaits || isDue != (len(pending) == 0) || isDue && x.order.due.entries()[at] != e {
		return fmt.Errorf("task %v waits for %d tasks, the index says %d; for its time alone: %t", e.id(), len(pending), e.awaits, isDue)
	}
	return nil
}

package ledger

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Cursor is a task's place in the order of submits; the zero value is before all.
type Cursor struct{ Order, Cause uint64 }

// CursorOf returns the place of a task.
func CursorOf(t *wire.Task) Cursor { return Cursor{t.Order, t.Cause} }

func (c Cursor) compare(d Cursor) int {
	return cmp.Or(cmp.Compare(c.Order, d.Order), cmp.Compare(c.Cause, d.Cause))
}

// Query says which tasks a list is to have; the zero value is all of them.
// Elements are in no list: they are with their task.
type Query struct {
	// After is where the list begins, Limit how many it has at most; 0: all there
	// are. Newest takes those that were submitted last, instead of the first.
	After  Cursor
	Limit  int
	Newest bool
	// Before, unless it is zero, is where the list ends.
	Before Cursor
	// Status, Name, Schedule and Nodes (one of them, of the last attempt, also of an element) are what tasks must
	// have; empty for anything. Held tasks are not Queued here.
	Status   []string
	Name     string
	Schedule string
	Nodes    []core.NodeID
	// Pool is the pool that tasks must name; empty for anything.
	Pool string
	// Since and Until bound the time of the submit, in Unix nanoseconds; Until is excluded.
	// Zero is no bound.
	Since, Until int64
	// By is who asked for it: a user of any member, or USER@MEMBER.
	By string
	// FirstID and LastID bound the IDs, inclusively, unless LastID is zero.
	FirstID, LastID core.TaskID
}

// HasID reports whether a task with this ID may match.
func (q *Query) HasID(id []byte) bool {
	return q.LastID.IsZero() || bytes.Compare(id, q.FirstID[:]) >= 0 && bytes.Compare(id, q.LastID[:]) <= 0
}

// Covers reports whether a task that was submitted at a time may match.
func (q *Query) Covers(submitted int64) bool {
	return submitted >= q.Since && (q.Until == 0 || submitted < q.Until)
}

func (q *Query) wants(status, name string) bool {
	return (len(q.Status) == 0 || slices.Contains(q.Status, status)) && (q.Name == "" || q.Name == name)
}

// Matches reports whether a task belongs to the list, apart from what NeedsElement leaves open.
func (q *Query) Matches(t *wire.Task) bool {
	return t.N == 0 && q.HasID(t.Id) && q.wants(Shown(t), t.Spec.Name) && q.Covers(t.SubmittedNanos) &&
		(q.Before == Cursor{} || CursorOf(t).compare(q.Before) < 0) &&
		(q.Schedule == "" || q.Schedule == t.Schedule) &&
		(q.Pool == "" || q.Pool == t.Spec.Pool) &&
		(q.By == "" || AskedBy(t.By, q.By) || t.Spec.GetBy() == q.By) &&
		(len(q.Nodes) == 0 || q.RanOnNodes(t) || q.NeedsElement(t))
}

// NeedsElement reports whether t belongs to the list only if one of its elements RanOnNodes.
func (q *Query) NeedsElement(t *wire.Task) bool { return len(q.Nodes) > 0 && t.Elements > 0 }

// RanOnNodes reports whether the last attempt of a task or an element was on one of Nodes.
func (q *Query) RanOnNodes(t *wire.Task) bool {
	n := len(t.GetAttempts())
	return n > 0 && slices.Contains(q.Nodes, core.NodeID(t.Attempts[n-1].Node))
}

// enough reports whether the matches fill a page and show whether another follows.
func (q *Query) enough(matches int) bool { return q.Limit > 0 && matches > q.Limit }

// Collect returns the first matches that a page needs. They must come in the order of their
// submits, or with Newest in the opposite one.
func (q *Query) Collect(matches iter.Seq[*wire.Task]) (list []*wire.Task) {
	for t := range matches {
		if list = append(list, t); q.enough(len(list)) {
			break
		}
	}
	return list
}

// Merge makes a page of what was collected from the ledger and from the history, oldest first.
// If more follow, next is where to go on.
func (q *Query) Merge(ledger, history []*wire.Task) (page []*wire.Task, next Cursor, more bool) {
	page = slices.Concat(ledger, history)
	slices.SortStableFunc(page, func(a, b *wire.Task) int { return CursorOf(a).compare(CursorOf(b)) })
	page = slices.CompactFunc(page, func(a, b *wire.Task) bool { return CursorOf(a) == CursorOf(b) })
	switch {
	case !q.enough(len(page)):
		return page, Cursor{}, false
	case q.Newest:
		return page[len(page)-q.Limit:], Cursor{}, false
	}
	return page[:q.Limit], CursorOf(page[q.Limit-1]), true
}

// Page lists the ledger's tasks of a query; see Query.Merge.
func (s *State) Page(q Query) (page []*wire.Task, next Cursor, more bool) {
	return q.Merge(s.View().Find(q), nil)
}

// A View is the ledger's records as of one moment, in the order of their submits. It may be read
// while the ledger changes.
type View []kept

// View returns the records as they are now. It copies only pointers.
func (s *State) View() View { return viewOf(s.tasks.all.entries()) }

func viewOf(entries []*entry) View {
	v := make(View, len(entries))
	for i, e := range entries {
		v[i] = kept{e.task, e.past}
	}
	return v
}

func (k kept) record() *wire.Task { return (&entry{task: k.task, past: k.past}).record() }

func (k kept) cursor() Cursor {
	p := (&entry{task: k.task, past: k.past}).submitted()
	return Cursor{p.at, p.cause}
}

// Find collects the tasks of a query.
func (v View) Find(q Query) []*wire.Task {
	from, _ := slices.BinarySearchFunc(v, q.After, func(k kept, c Cursor) int { return cmp.Or(k.cursor().compare(c), -1) })
	order := slices.All(v[from:])
	if q.Newest {
		order = slices.Backward(v[from:])
	}
	return q.Collect(func(yield func(*wire.Task) bool) {
		for i, k := range order {
			if p := k.past; p != nil && (p.submitted.n > 0 || !q.HasID(p.id[:]) || !q.wants(p.status, p.spec.Name)) {
				continue // without unpacking it
			}
			if t := k.record(); q.Matches(t) && (!q.NeedsElement(t) || v[from+i:].hasElementOn(&q)) && !yield(t) {
				return
			}
		}
	})
}

// hasElementOn reports whether an element of the first task of v ran on the nodes of a query.
func (v View) hasElementOn(q *Query) bool {
	for t := range v.All() {
		if CursorOf(t) != v[0].cursor() {
			break
		}
		if q.RanOnNodes(t) {
			return true
		}
	}
	return false
}

// All yields every record, a task before its elements.
func (v View) All() iter.Seq[*wire.Task] {
	return func(yield func(*wire.Task) bool) {
		for _, k := range v {
			more := yield(k.record())
			if more && k.past != nil {
				k.past.each(func(_ uint32, packed []byte) bool {
					more = yield(unpack(packed, k.past.spec))
					return more
				})
			}
			if !more {
				return
			}
		}
	}
}

// Shown is the status of a task in which those that wait for others, or for their time, are
// told from those that wait for a member.
func Shown(t *wire.Task) string {
	if t.Held {
		return Held
	}
	return t.Status
}

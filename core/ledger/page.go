package ledger

import (
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Cursor is a task's place in the order of submits; the zero value is before all.
type Cursor struct{ Order, Cause uint64 }

// Query says which tasks a list is to have; the zero value is all of them.
// Elements are in no list: they are with their task.
type Query struct {
	// After is where the list begins, Limit how many it has at most; 0: all there
	// are. Newest takes those that were submitted last, instead of the first.
	After  Cursor
	Limit  int
	Newest bool
	// Status, Name, Nodes (one of them, of the last attempt) and Since (Unix
	// nanoseconds) are what tasks must have; empty and zero for anything. Held tasks are not Queued here.
	Status []string
	Name   string
	Nodes  []core.NodeID
	Since  int64
	// By is who asked for it: a user of any member, or USER@MEMBER.
	By string
}

// Page lists the tasks of a query, oldest first. If there are more behind them,
// next is where to go on.
func (s *State) Page(q Query) (page []*wire.Task, next Cursor, more bool) {
	all := s.tasks.all.entries()
	at, found := s.tasks.all.find(place{at: q.After.Order, cause: q.After.Cause})
	if found {
		at++
	}
	all = all[at:]
	if q.Newest {
		for i := len(all) - 1; i >= 0 && (q.Limit == 0 || len(page) < q.Limit); i-- {
			if t := q.fitting(all[i]); t != nil {
				page = append(page, t)
			}
		}
		slices.Reverse(page)
		return page, Cursor{}, false
	}
	for _, e := range all {
		t := q.fitting(e)
		if t == nil {
			continue
		}
		if q.Limit > 0 && len(page) == q.Limit {
			last := page[len(page)-1]
			return page, Cursor{last.Order, last.Cause}, true
		}
		page = append(page, t)
	}
	return page, Cursor{}, false
}

// shown is its status as people see it: that of a task which is held says so.
func (e *entry) shown() string {
	if e.past == nil {
		return Shown(e.task)
	}
	return e.past.status
}

// Shown is the status of a task in which those that wait for others, or for their time, are
// told from those that wait for a member.
func Shown(t *wire.Task) string {
	if t.Held {
		return Held
	}
	return t.Status
}

// fitting gives a record that the query is about, else nil; it unpacks few others.
func (q *Query) fitting(e *entry) *wire.Task {
	if e.isElement() || len(q.Status) > 0 && !slices.Contains(q.Status, e.shown()) || q.Name != "" && e.spec().Name != q.Name {
		return nil
	}
	t := e.record()
	if t.SubmittedNanos < q.Since || q.By != "" && !AskedBy(t.By, q.By) && t.Spec.GetBy() != q.By {
		return nil
	}
	if n := len(t.Attempts); len(q.Nodes) > 0 && (n == 0 || !slices.Contains(q.Nodes, core.NodeID(t.Attempts[n-1].Node))) {
		return nil
	}
	return t
}

package tasks

import (
	"time"

	"cmp"
	"math"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// endedMost is how many elements one answer to ListEnded has at most.
	endedMost = 1024
	// endedTogether is how long the first of an answer may wait for others: what ends at
	// speed is asked for fifty times a second, and not a thousand.
	endedTogether = 20 * time.Millisecond
)

type (
	// ListEnded asks for the elements of a task that have ended, in the order of their
	// ends, but for the first After of them. It is answered by an EndedView: with some of
	// them, or, when there is none left, once the task has ended, too.
	ListEnded struct {
		request
		Task  core.TaskID
		After int
	}

	// EndedView answers it. Task is the whole task if that has ended, and these are the
	// last of its elements.
	EndedView struct {
		Elements []*wire.Task
		Task     *wire.Task
	}
)

// listEnded answers it. That the task is known is asked of a quorum once.
func (n *Part) listEnded(id uint64, q ListEnded) {
	w := &endedWait{Pending: requests.Pending{ID: id}, n: n, ListEnded: q, due: core.Never}
	if q.After > 0 {
		n.clients.Wait(w)
		return
	}
	n.withTask(id, q.Task, func(*wire.Task) { n.clients.Wait(w) })
}

// endedWait is one client that waits for elements to end.
type endedWait struct {
	requests.Pending
	n *Part
	ListEnded
	seen  uint64       // how far the log was when this was last looked at
	due   core.Instant // when the client gets what there is; core.Never: there is nothing
	moved bool         // the history is asked
}

func (w *endedWait) Serve() core.Instant {
	n := w.n
	if w.moved || w.seen == n.view.Ledger().Applied() && n.view.Now() < w.due {
		return w.due
	}
	w.seen = n.view.Ledger().Applied()
	count, over, known := n.view.Ledger().Ended(w.Task)
	switch {
	case !known:
		w.moved, w.due = true, core.Never
		n.listArchivedEnds(w.ID, w.ListEnded)
		return core.Never
	case count <= w.After && !over:
		w.due = core.Never
	case over, count-w.After >= endedMost, n.view.Now() >= w.due:
		v := EndedView{Elements: n.view.Ledger().EndedElements(w.Task, w.After, endedMost)}
		if over && w.After+len(v.Elements) >= count {
			v.Task, _ = n.view.Ledger().Task(w.Task)
		}
		n.clients.Reply(w.ID, v)
		return core.Never
	case w.due == core.Never:
		w.due = n.view.Now().Add(endedTogether)
	}
	return w.due
}

// ListElements is answered by a ListView of a task's elements, as this
// node has applied them: those after the first After, and at most Limit unless that is 0.
type ListElements struct {
	request
	Task         core.TaskID
	After, Limit int
}

func (n *Part) listElements(client uint64, q ListElements) {
	most := cmp.Or(q.Limit, math.MaxInt32)
	_, _, known := n.view.Ledger().Ended(q.Task)
	list := n.view.Ledger().ElementsLater(q.Task, q.After, most)
	n.later(client, func(h History) (any, error) {
		if known || h == nil {
			return ListView{Tasks: list()}, nil
		}
		elements, err := h.Elements(q.Task, q.After, most)
		return ListView{Tasks: elements}, err
	})
}

// listArchivedEnds answers a ListEnded about a task that the ledger does not have.
func (n *Part) listArchivedEnds(client uint64, q ListEnded) {
	n.findTask(client, q.Task, func(t *wire.Task) {
		n.later(client, func(h History) (_ any, err error) {
			var v EndedView
			if v.Elements, err = h.Ended(q.Task, q.After, endedMost); q.After+len(v.Elements) >= int(t.Elements) {
				v.Task = t
			}
			return v, err
		})
	})
}

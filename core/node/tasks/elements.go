package tasks

import (
	"cmp"
	"math"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// maxEnded is the largest number of elements in an EndedView.
	maxEnded = 1024
	// endedDelay is how long an ended element waits for others to share its EndedView. The
	// client of a fast task then asks fifty times a second, and not a thousand.
	endedDelay = 20 * time.Millisecond
)

// ListElements asks for the elements of a task, as this node has applied them. Its answer
// is a [ListView] that skips the first After, and has at most Limit unless that is 0.
type ListElements struct {
	request
	Task         core.TaskID
	After, Limit int
	// Outlines asks for the [Outlines] of all elements instead.
	Outlines bool
}

// Outlines calls visit for each element of a task, in order. It may read the disk, so it must not
// run on the node's goroutine.
type Outlines func(visit func(ledger.Outline)) error

func (p *Part) outlines(task core.TaskID) Outlines {
	_, _, inLedger := p.view.Ledger().Ended(task)
	recent := ledger.Outlines(p.view.Ledger(), task)
	h := p.History()
	return func(visit func(ledger.Outline)) error {
		if inLedger || h == nil {
			for o := range recent {
				visit(o)
			}
			return nil
		}
		if err := h.Outlines(task, visit); err != nil {
			return unreadableHistory(err)
		}
		return nil
	}
}

func (p *Part) handleListElements(id uint64, q ListElements) {
	if q.Outlines {
		p.clients.Reply(id, p.outlines(q.Task))
		return
	}
	limit := cmp.Or(q.Limit, math.MaxInt32)
	_, _, inLedger := p.view.Ledger().Ended(q.Task)
	list := p.view.Ledger().ElementsLater(q.Task, q.After, limit)
	p.replyLater(id, func(h History) (any, error) {
		if inLedger || h == nil {
			return ListView{Tasks: list()}, nil
		}
		elements, err := h.Elements(q.Task, q.After, limit)
		return ListView{Tasks: elements}, err
	})
}

// ListEnded asks for the elements of a task in the order in which they end, without the
// first After. Its answer is an [EndedView], once there are some or the task has ended.
type ListEnded struct {
	request
	Task  core.TaskID
	After int
	Stale bool // as in Get
}

// An EndedView holds elements that have ended.
type EndedView struct {
	Elements []*wire.Task
	Task     *wire.Task // the whole task, if it has ended and no elements follow
}

// handleListEnded waits for elements. Only a client's first request takes a linearizable
// read: one that skips elements has already found the task.
func (p *Part) handleListEnded(id uint64, q ListEnded) {
	w := &endedWaiter{Pending: requests.Pending{ID: id}, part: p, q: q, due: core.Never}
	if q.After > 0 {
		p.clients.Wait(w)
		return
	}
	p.readUnlessStale(id, q.Stale, func() {
		p.findTask(id, q.Task, func(*wire.Task) { p.clients.Wait(w) })
	})
}

// An endedWaiter waits for elements to end.
type endedWaiter struct {
	requests.Pending
	part      *Part
	q         ListEnded
	checked   uint64       // the applied index at the last check
	due       core.Instant // when the elements are sent, or core.Never while there are none
	recalling bool         // the answer comes from the history
}

// Serve answers when the task has ended, an EndedView is full, or endedDelay is over.
func (w *endedWaiter) Serve() core.Instant {
	p, q := w.part, w.q
	state, now := p.view.Ledger(), p.view.Now()
	if w.recalling || w.checked == state.Applied() && now < w.due {
		return w.due
	}
	w.checked = state.Applied()
	count, final, inLedger := state.Ended(q.Task)
	switch {
	case !inLedger:
		w.recalling, w.due = true, core.Never
		p.listEndedFromHistory(w.ID, q)
	case count <= q.After && !final:
		w.due = core.Never
	case final, count-q.After >= maxEnded, now >= w.due:
		v := EndedView{Elements: state.EndedElements(q.Task, q.After, maxEnded)}
		if final && q.After+len(v.Elements) >= count {
			v.Task, _ = state.Task(q.Task)
		}
		p.clients.Reply(w.ID, v)
		return core.Never
	case w.due == core.Never:
		w.due = now.Add(endedDelay)
	}
	return w.due
}

// listEndedFromHistory answers a ListEnded for a task that the ledger does not have.
func (p *Part) listEndedFromHistory(client uint64, q ListEnded) {
	p.findTask(client, q.Task, func(t *wire.Task) {
		p.replyLater(client, func(h History) (any, error) {
			elements, err := h.Ended(q.Task, q.After, maxEnded)
			v := EndedView{Elements: elements}
			if q.After+len(elements) >= int(t.Elements) {
				v.Task = t
			}
			return v, err
		})
	})
}

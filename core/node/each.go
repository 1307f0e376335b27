package node

import (
	"time"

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
		requests.Base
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
func (n *Node) listEnded(id uint64, q ListEnded) {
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
	n *Node
	ListEnded
	seen  uint64       // how far the log was when this was last looked at
	due   core.Instant // when the client gets what there is; core.Never: there is nothing
	moved bool         // the history is asked
}

func (w *endedWait) Serve() core.Instant {
	n := w.n
	if w.moved || w.seen == n.ledger.Applied() && n.now < w.due {
		return w.due
	}
	w.seen = n.ledger.Applied()
	count, over, known := n.ledger.Ended(w.Task)
	switch {
	case !known:
		w.moved, w.due = true, core.Never
		n.listArchivedEnds(w.ID, w.ListEnded)
		return core.Never
	case count <= w.After && !over:
		w.due = core.Never
	case over, count-w.After >= endedMost, n.now >= w.due:
		v := EndedView{Elements: n.ledger.EndedElements(w.Task, w.After, endedMost)}
		if over && w.After+len(v.Elements) >= count {
			v.Task, _ = n.ledger.Task(w.Task)
		}
		n.clients.Reply(w.ID, v)
		return core.Never
	case w.due == core.Never:
		w.due = n.now.Add(endedTogether)
	}
	return w.due
}

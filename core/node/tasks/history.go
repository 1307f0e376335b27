package tasks

import (
	"io"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
	"hb/core/wire"
)

// This file answers requests about tasks whose records may have moved from the ledger to the
// history. The history is on the disk, so it is read only beside the steps: by a Recall, or in a
// Later.

// History has the records that Archive effects gave it. It is safe for concurrent use.
type History interface {
	// Task returns the record of a task or an element, or nil.
	Task(id core.TaskID) (*wire.Task, error)
	// Never reports whether a task that it lacks has certainly never moved: it misses nothing,
	// and no task as old has expired.
	Never(id core.TaskID) bool
	// Find collects the tasks of a query.
	Find(q ledger.Query) ([]*wire.Task, error)
	// Elements returns up to most elements of a task, after the first skip. Ended does the
	// same in the order of their ends.
	Elements(id core.TaskID, skip, most int) ([]*wire.Task, error)
	Ended(id core.TaskID, skip, most int) ([]*wire.Task, error)
	// Fetching reports whether records are still to come from other members.
	Fetching() bool
	// Export writes the records that were archived at the log indexes in (after, upTo].
	Export(w io.Writer, after, upTo uint64) error
}

// Archive hands over the records that have left the ledger. It comes before every look at the
// history, and before the ledger is saved or replaced.
func (n *Part) Archive() {
	moved, ok := n.view.Ledger().TakeMoved()
	if !ok {
		return
	}
	n.host.Archive(moved)
}

// recall looks tasks up in the history, for a client.
func (n *Part) recall(client uint64, tasks []core.TaskID, then func(Recalled)) {
	n.Archive()
	ticket := n.clients.Ticket()
	n.recalls[ticket] = func(ev Recalled) {
		if ev.Err != nil {
			n.clients.Reply(client, unreadableHistory(ev.Err))
		} else if n.clients.IsOpen(client) {
			then(ev)
		}
	}
	n.host.Recall(ticket, tasks)
}

func (n *Part) HandleRecalled(ev Recalled) {
	if then := n.recalls[ev.Ticket]; then != nil {
		delete(n.recalls, ev.Ticket)
		then(ev)
	}
}

func unreadableHistory(err error) *core.Fault {
	return core.Faultf(core.CodeIO, "this node cannot read its history of tasks: %v", err).WithHint("ask another member")
}

func stillFetching(task core.TaskID) *core.Fault {
	return core.Faultf(core.CodeBusy, "this node has no record of task %s, but it has not got all older records from the other members yet", task).
		WithHint("try again, or ask another member")
}

// findTask goes on with the record of a task as this node has it, or tells the client why there
// is none.
func (n *Part) findTask(client uint64, task core.TaskID, then func(*wire.Task)) {
	if t, ok := n.view.Ledger().Task(task); ok {
		then(t)
		return
	}
	fault := n.noRecord(task)
	if !n.view.Ledger().HasArchived() {
		n.clients.Reply(client, fault)
		return
	}
	moved := n.view.Ledger().Archived(task)
	n.recall(client, []core.TaskID{task}, func(ev Recalled) {
		switch {
		case ev.Tasks[0] != nil:
			then(ev.Tasks[0])
		case moved && ev.Fetching:
			n.clients.Reply(client, stillFetching(task))
		case moved && ev.Never:
			n.clients.Reply(client, noSuchTask(task))
		default:
			n.clients.Reply(client, fault)
		}
	})
}

// History returns the history for use beside the node, or nil if no record has moved there.
func (n *Part) History() History {
	if n.Archive(); !n.view.Ledger().HasArchived() {
		return nil
	}
	return n.history
}

// later answers a client with what read returns, off the loop. History is nil if there is none.
func (n *Part) later(client uint64, read func(History) (any, error)) {
	h := n.History()
	n.clients.Reply(client, requests.Later(func() any {
		answer, err := read(h)
		if err != nil {
			return unreadableHistory(err)
		}
		return answer
	}))
}

// Recalled has a record, or nil, for each task of a Recall.
type Recalled struct {
	Ticket   uint64
	Tasks    []*wire.Task
	Never    bool // History.Never of the first
	Fetching bool
	Err      error
}

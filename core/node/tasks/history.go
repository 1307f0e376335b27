package tasks

import (
	"io"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/requests"
	"hb/core/wire"
)

// A History holds the records that were passed to Host.Archive. Its methods may read the
// disk, and are safe for concurrent use.
type History interface {
	// Task returns the record of a task or an element, or nil.
	Task(id core.TaskID) (*wire.Task, error)
	// Never reports whether a task that the history lacks has certainly never been archived:
	// the history is complete, and no task of that age has expired. Now is in Unix nanoseconds.
	Never(id core.TaskID, now int64) bool
	// Find returns the tasks that match a query.
	Find(q ledger.Query) ([]*wire.Task, error)
	// Elements returns up to limit elements of a task, after the first skip.
	Elements(id core.TaskID, skip, limit int) ([]*wire.Task, error)
	// Ended is like Elements, but in the order in which the elements ended.
	Ended(id core.TaskID, skip, limit int) ([]*wire.Task, error)
	// Outlines calls visit for each element of a task, in order.
	Outlines(id core.TaskID, visit func(ledger.Outline)) error
	// Retries returns the retries of an original, in the order of their submits.
	Retries(original core.TaskID) ([]*wire.Task, error)
	// Fetching reports whether records are still to come from other members.
	Fetching() bool
	// Lacks describes the records that have not expired and will not come, or returns "".
	Lacks() string
	// Export writes the records that were archived at the log indexes in (after, upTo].
	Export(w io.Writer, after, upTo uint64) error
}

// Archive passes the records that have left the ledger to the history. It must be called
// before the history is read, and before the ledger is saved or replaced.
func (p *Part) Archive() {
	if moved, ok := p.view.Ledger().TakeMoved(); ok {
		p.host.Archive(moved)
	}
}

// History returns the history for use outside the node's goroutine, or nil if no record has
// been archived.
func (p *Part) History() History {
	p.Archive()
	if !p.view.Ledger().HasArchived() {
		return nil
	}
	return p.history
}

// replyLater answers a client with the result of read, which runs outside the node's
// goroutine. Its argument is nil if no record has been archived.
func (p *Part) replyLater(client uint64, read func(History) (any, error)) {
	p.clients.Reply(client, p.later(read))
}

// later returns the answer of replyLater.
func (p *Part) later(read func(History) (any, error)) requests.Later {
	h := p.History()
	return func() any {
		answer, err := read(h)
		if err != nil {
			return unreadableHistory(err)
		}
		return answer
	}
}

// Recalled is the driver's answer to Host.Recall.
type Recalled struct {
	Ticket   uint64
	Tasks    []*wire.Task // a record, or nil, for each ID
	Never    bool         // History.Never of the first ID
	Fetching bool         // History.Fetching
	Lacks    string       // History.Lacks
	Err      error
}

// recall looks tasks up in the history. It answers the client if that fails, and calls then
// only if the client still waits.
func (p *Part) recall(client uint64, tasks []core.TaskID, then func(Recalled)) {
	p.Archive()
	ticket := p.clients.Ticket()
	p.recalls[ticket] = func(ev Recalled) {
		if ev.Err != nil {
			p.clients.Reply(client, unreadableHistory(ev.Err))
		} else if p.clients.IsOpen(client) {
			then(ev)
		}
	}
	p.host.Recall(ticket, tasks)
}

// HandleRecalled continues the request that waits for a lookup in the history.
func (p *Part) HandleRecalled(ev Recalled) {
	if then := p.recalls[ev.Ticket]; then != nil {
		delete(p.recalls, ev.Ticket)
		then(ev)
	}
}

func unreadableHistory(err error) *core.Fault {
	return core.Faultf(core.CodeIO, "this node cannot read its history of tasks: %v", err).
		WithHint("hb status says what to do; meanwhile, another member may have the records")
}

func stillFetching(task core.TaskID) *core.Fault {
	return core.Faultf(core.CodeBusy, "this node has no record of task %s, but it has not got all older records from the other members yet", task).
		WithHint("try again, or ask another member")
}

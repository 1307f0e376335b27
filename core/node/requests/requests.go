// Package requests keeps the open requests of a node's local clients.
//
// A request is open from [Table.Open] until its last reply or [Table.Cancel]. A reply
// to a request that is not open is dropped, so each client gets exactly one last
// reply, and handlers need not check whether their client is still there.
//
// A request that cannot be answered at once becomes a [Waiter], which the table
// serves after every event, in the order in which they began to wait. One whose
// answer is costly becomes a [Report], of which the table serves one for each Tick.
package requests

import (
	"iter"
	"slices"

	"hb/core"
	"hb/core/machinekit/ticket"
)

// A Request is something that a local client asks. The comment of each type names its
// answer; any request may be answered by a *core.Fault instead.
type Request interface{ request() }

// Base makes a [Request] of the struct that embeds it.
type Base struct{}

func (Base) request() {}

// Later stands for an answer that takes longer to compute than a step may take. The
// driver calls it once, outside the node's goroutine.
type Later func() any

// A Waiter is a request that cannot be answered yet. Implementations embed [Pending].
type Waiter interface {
	// Serve sends what can be answered by now, and gives up when the time is over. It
	// returns when it must be called again, or core.Never if only an event can help.
	Serve() core.Instant
	// Client returns the ID of the request.
	Client() uint64
	// NeedsLog reports whether a member that does not vote must follow the log closely
	// while the request waits.
	NeedsLog() bool
	// Cancelled is called if the client goes away before its last reply.
	Cancelled()
}

// Pending provides the usual methods of a [Waiter].
type Pending struct{ ID uint64 }

// Client returns p.ID.
func (p Pending) Client() uint64 { return p.ID }

// NeedsLog returns true.
func (Pending) NeedsLog() bool { return true }

// Cancelled does nothing.
func (Pending) Cancelled() {}

// A Table holds the open requests.
type Table struct {
	now  func() core.Instant
	send func(id uint64, body any, last bool)

	open    map[uint64]bool   // the value reports whether the request is in waiting
	users   map[uint64]string // of the requests whose user is known
	gone    map[uint64]func() // see OnCancel
	waiting []Waiter
	resumed []resumed
	ended   bool         // waiting has requests that are no longer open
	due     core.Instant // when a waiter must be served
	tickets *ticket.Source
	reports reports
}

// resumed is a request whose wait is over and that is handled anew.
type resumed struct {
	id     uint64
	handle func()
}

// New returns an empty table for an instance of a node. It delivers replies by calling send.
func New(instance core.Instance, now func() core.Instant, send func(id uint64, body any, last bool)) *Table {
	return &Table{
		now: now, send: send, tickets: ticket.NewSource(instance),
		open: map[uint64]bool{}, users: map[uint64]string{}, gone: map[uint64]func(){},
		reports: reports{askers: map[Asker]bool{}},
	}
}

// Open adds a request. User is empty if it is not known who asks.
func (t *Table) Open(id uint64, user string) {
	t.open[id] = false
	if user != "" {
		t.users[id] = user
	}
}

// IsOpen reports whether the client of a request still expects an answer.
func (t *Table) IsOpen(id uint64) bool {
	_, open := t.open[id]
	return open
}

// User returns the user who made an open request, or "".
func (t *Table) User(id uint64) string { return t.users[id] }

// Len returns the number of open requests.
func (t *Table) Len() int { return len(t.open) }

// Stream sends a reply that is not the last.
func (t *Table) Stream(id uint64, body any) {
	if t.IsOpen(id) {
		t.send(id, body, false)
	}
}

// Reply sends the last reply and closes the request.
func (t *Table) Reply(id uint64, body any) {
	waits, open := t.open[id]
	if !open {
		return
	}
	delete(t.open, id)
	delete(t.users, id)
	delete(t.gone, id)
	t.ended = t.ended || waits
	t.send(id, body, true)
}

// Cancel closes a request whose client has gone away.
func (t *Table) Cancel(id uint64) {
	waited := t.open[id]
	delete(t.open, id)
	defer delete(t.users, id)
	if f := t.gone[id]; f != nil {
		delete(t.gone, id)
		f()
	}
	if !waited {
		return
	}
	t.ended = true
	if i := slices.IndexFunc(t.waiting, func(w Waiter) bool { return w.Client() == id }); i >= 0 {
		t.waiting[i].Cancelled()
	}
}

// OnCancel calls f if the client of an open request goes away before its last reply. Unlike a
// Waiter, such a request costs nothing while it lasts.
func (t *Table) OnCancel(id uint64, f func()) {
	if t.IsOpen(id) {
		t.gone[id] = f
	}
}

// Wait serves w from now on until its request is closed.
func (t *Table) Wait(w Waiter) {
	if t.IsOpen(w.Client()) {
		t.open[w.Client()] = true
		t.waiting, t.due = append(t.waiting, w), t.now()
	}
}

// Resume ends the wait of a request without answering it. It is called from Serve; the
// table calls handle once it has served all waiters, unless the request is closed by then.
func (t *Table) Resume(id uint64, handle func()) { t.resumed = append(t.resumed, resumed{id, handle}) }

// Ticket returns a number for a request to another process. No earlier request of this node has
// had it, not even before a restart.
func (t *Table) Ticket() uint64 { return t.tickets.Next() }

// Tickets returns the source of Ticket's numbers, for the state machines that number their own requests.
func (t *Table) Tickets() *ticket.Source { return t.tickets }

// waits reports whether the request of a waiter is still open.
func (t *Table) waits(w Waiter) bool { return !t.ended || t.open[w.Client()] }

// Advance serves all waiters and drops those that have ended.
func (t *Table) Advance() {
	due := core.Never
	for i := 0; i < len(t.waiting); i++ { // Serve may append
		w := t.waiting[i]
		if !t.waits(w) {
			continue
		}
		again := w.Serve()
		if t.waits(w) {
			due = core.Earlier(due, again)
		}
	}
	t.due = due
	if t.ended {
		t.waiting = slices.DeleteFunc(t.waiting, func(w Waiter) bool { return !t.waits(w) })
		t.ended = false
	}
	for _, r := range t.resumed {
		if t.IsOpen(r.id) {
			t.waiting = slices.DeleteFunc(t.waiting, func(w Waiter) bool { return w.Client() == r.id })
			t.open[r.id], t.due = false, t.now()
			r.handle()
		}
	}
	t.resumed = nil
}

// Next returns when Advance and ServeReport must be called.
func (t *Table) Next() core.Instant {
	if len(t.reports.queue) > 0 {
		return min(t.due, t.reports.due)
	}
	return t.due
}

// NeedsLog reports whether any waiter needs this node to follow the log closely.
func (t *Table) NeedsLog() bool { return slices.ContainsFunc(t.waiting, Waiter.NeedsLog) }

// Waiting returns the waiters of type W, in the order in which they began to wait.
func Waiting[W Waiter](t *Table) iter.Seq[W] {
	return func(yield func(W) bool) {
		for _, w := range t.waiting {
			if w, ok := w.(W); ok && t.waits(w) && !yield(w) {
				return
			}
		}
	}
}

package node

import (
	"iter"
	"slices"

	"hb/core"
)

// waiter is a client's request that cannot be answered yet. Each kind is a small type
// in the file of what it asks for, and embeds pending. wait puts it on the one list
// there is; its last reply takes it off again, or the end of its client.
type waiter interface {
	// serve answers the client as far as it can by now, and gives up when the time is
	// over. It is called in every step, and returns when it must be called at the
	// latest; core.Never: only an event brings the answer.
	serve(n *Node) core.Instant
	// client is the ID of the request.
	client() uint64
	// follows reports whether a member that does not vote must follow the log closely
	// until this is answered.
	follows(n *Node) bool
	// gone is called when the client has gone before it had its last reply.
	gone(n *Node)
}

// pending is what most kinds have in common.
type pending struct{ id uint64 }

func (p pending) client() uint64   { return p.id }
func (pending) follows(*Node) bool { return true }
func (pending) gone(*Node)         {}

// wait keeps a request until it is answered, unless its client has gone already.
func (n *Node) wait(w waiter) {
	c := &n.clients
	if _, open := c.open[w.client()]; open {
		c.open[w.client()] = true
		c.waiting, c.due = append(c.waiting, w), n.now
	}
}

// waits reports whether a request of the list has not had its last reply.
func (n *Node) waits(w waiter) bool { return !n.clients.ended || n.clients.open[w.client()] }

// serveWaiting lets all of them go on, and drops those that have ended.
func (n *Node) serveWaiting() {
	c, due := &n.clients, core.Never
	for i := 0; i < len(c.waiting); i++ { // serve may add to the list
		w := c.waiting[i]
		if !n.waits(w) {
			continue
		}
		if again := w.serve(n); n.waits(w) {
			due = core.Earlier(due, again)
		}
	}
	c.due = due
	if c.ended {
		c.waiting = slices.DeleteFunc(c.waiting, func(w waiter) bool { return !n.waits(w) })
		c.ended = false
	}
	for _, ev := range c.resumed {
		if n.asks(ev.ID) {
			c.waiting = slices.DeleteFunc(c.waiting, func(w waiter) bool { return w.client() == ev.ID })
			c.open[ev.ID], c.due = false, n.now
			n.handle(ev)
		}
	}
	c.resumed = nil
}

// waitersOf gives the waiting requests of one kind, in the order of asking.
func waitersOf[W waiter](n *Node) iter.Seq[W] {
	return func(yield func(W) bool) {
		for _, w := range n.clients.waiting {
			if w, is := w.(W); is && n.waits(w) && !yield(w) {
				return
			}
		}
	}
}

// clientGone ends a request whose client does not wait any more.
func (n *Node) clientGone(id uint64) {
	c := &n.clients
	waited := c.open[id]
	delete(c.open, id)
	defer delete(c.users, id)
	if !waited {
		return
	}
	c.ended = true
	if i := slices.IndexFunc(c.waiting, func(w waiter) bool { return w.client() == id }); i >= 0 {
		c.waiting[i].gone(n)
	}
}

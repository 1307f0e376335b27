package daemon

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"

	"google.golang.org/protobuf/proto"

	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

const (
	// What may wait for one client before it counts as too slow and is
	// dropped. The output of tasks never is so much: the node waits for its reader.
	maxReplies    = 1 << 16
	maxReplyBytes = 72 << 20
	// maxHeldBytes is what may wait for all clients together before those of
	// them that hold more than their share are dropped.
	maxHeldBytes = 2*maxReplyBytes + tasks.AheadBudget
	// maxFrugalBytes replaces that for a user's many connections (control.Frugal), except for
	// those that read output, for which the node waits.
	maxFrugalBytes = 24 << 20
	// mostClients and fewestClients bound how many are served at once; between
	// them it is a quarter of the files that the node may open.
	mostClients, fewestClients = 1024, 8
	// tellTaken is after how much output of a task the node is told that its client reads on:
	// far less than what it lets wait for one.
	tellTaken = 512 << 10
	// replyAhead is how far a stream's channel runs ahead of its reader, so
	// that replies which came together can leave together.
	replyAhead = 64
)

// client is one request on its way through the node. Most have one answer: the
// loop puts it where the asker reads. With the first of several begins a
// goroutine, which moves them at the asker's pace.
type client struct {
	out     chan node.Reply
	box     *service.Mailbox[node.Reply] // nil before the first of several answers
	serve   func(*client)                // begins the goroutine
	unwatch func() bool                  // ends the watch over the asker's context
	cut     chan struct{}                // closed when the client is dropped for being slow
	change  *control.Change              // nil unless the request is part of one
	// What waits for it, in the box or already taken out of it.
	replies, bytes atomic.Int64
	held           *atomic.Int64 // the bytes of all clients
	mayHold        int64         // what all clients may hold before this one is limited to its share
	unread         atomic.Bool   // nobody takes replies out any more
}

// newClient returns a client whose channel has room for so many replies.
func newClient(room int, held *atomic.Int64, serve func(*client)) *client {
	return &client{out: make(chan node.Reply, room), serve: serve, unwatch: func() bool { return true }, held: held, mayHold: maxHeldBytes}
}

// ahead returns how many replies may wait in a client's channel, where their size is not counted.
func ahead(ctx context.Context, r node.Request) int {
	switch r.(type) {
	case tasks.FollowOutput, status.FollowLog, status.FollowEvents:
		if !control.Frugal(ctx) {
			return replyAhead
		}
	}
	return 1
}

// begin makes ready for several answers.
func (c *client) begin() {
	c.unwatch()
	c.box, c.cut = service.NewMailbox[node.Reply](), make(chan struct{})
	c.serve(c)
}

// end says that no more answers come.
func (c *client) end() {
	if c.box != nil {
		c.box.Close()
		return
	}
	c.unwatch()
	close(c.out)
}

// hold counts bytes that wait, or with a negative number no longer wait.
func (c *client) hold(bytes int64) {
	c.bytes.Add(bytes)
	c.held.Add(bytes)
}

// forsake gives back what nobody will read; what is added later, its request's
// end gives back.
func (c *client) forsake() {
	c.unread.Store(true)
	c.held.Add(-c.bytes.Swap(0))
}

// slow says whether too much waits for this one of so many clients.
func (c *client) slow(clients int) bool {
	bytes := c.bytes.Load()
	return c.replies.Load() > maxReplies || bytes > maxReplyBytes ||
		c.held.Load() > c.mayHold && bytes > c.mayHold/int64(max(clients, 1))
}

// Ask hands a request to the node; see control.Backend, which this is.
func (d *daemon) Ask(ctx context.Context, r node.Request) <-chan node.Reply {
	id := d.requests.Add(1)
	c := newClient(ahead(ctx, r), &d.held, func(c *client) { d.group.Go(func() { d.answer(ctx, id, c) }) })
	c.change = control.ChangeOf(ctx)
	if _, output := r.(tasks.FollowOutput); !output && control.Frugal(ctx) {
		c.mayHold = maxFrugalBytes
	}
	if ctx.Done() != nil {
		asked := make(chan struct{}) // nobody is gone who has not asked yet
		c.unwatch = context.AfterFunc(ctx, func() {
			<-asked
			d.queue.tell(node.Gone{ID: id})
		})
		defer close(asked)
	}
	select {
	case <-d.queue.done: // though there may be room in the queue
		c.end()
		return c.out
	default:
	}
	select {
	case d.queue.in <- input{ev: node.Asked{ID: id, User: control.UserOf(ctx), Body: r}, client: c}:
	case <-d.queue.done:
		c.end()
	case <-ctx.Done():
		c.end()
	}
	return c.out
}

// answer moves replies to the client at the client's own pace.
func (d *daemon) answer(ctx context.Context, id uint64, c *client) {
	defer close(c.out)
	defer c.forsake()
	taken := 0 // the weight of the replies that the node has not been told of
	due := tellTaken
	if control.Frugal(ctx) { // its requests are paced
		due = 1
	}
	for {
		replies, ok := c.box.Take(ctx.Done())
		if !ok {
			break
		}
		for _, r := range replies {
			select {
			case c.out <- r:
				c.replies.Add(-1)
				c.hold(-size(r))
				switch body := r.Body.(type) {
				case tasks.Output:
					taken += body.Weight()
				case status.LogRecord:
					taken += body.Weight
				}
				if taken >= due {
					d.queue.tell(node.Taken{ID: id, Weight: taken})
					taken = 0
				}
			case <-c.cut:
				return
			case <-ctx.Done():
				d.queue.tell(node.Gone{ID: id})
				return
			}
			if r.Last {
				return
			}
		}
	}
	if ctx.Err() != nil {
		d.queue.tell(node.Gone{ID: id})
	}
}

// size estimates the memory that a reply keeps alive while it waits for its client.
func size(r node.Reply) int64 {
	const aboutAnyOther, pointer = 256, 8
	bytes := aboutAnyOther
	switch body := r.Body.(type) {
	case tasks.Output:
		bytes += len(body.Data)
	case status.LogRecord:
		bytes += len(body.Text)
		for _, c := range body.Commands {
			bytes += aboutAnyOther + proto.Size(c)
		}
	case values.View:
		// Successive views share all values but the one that has changed.
		bytes += pointer * len(body.Values)
		if len(body.Values) > 0 {
			bytes += len(slices.MaxFunc(body.Values, func(a, b *wire.Value) int { return cmp.Compare(a.Index, b.Index) }).Value)
		}
	}
	return int64(bytes)
}

// clients are the requests under way, by ID. Only the loop uses them.
type clients map[uint64]*client

// reply queues a reply; false when that client is too slow and was dropped.
func (cs clients) reply(r node.Reply) bool {
	c := cs[r.ID]
	if c == nil {
		return true // it went away meanwhile
	}
	if r.Last && c.box == nil {
		c.out <- r // the first and last: there is room
		cs.drop(r.ID)
		return true
	}
	if c.box == nil {
		c.begin()
	}
	c.replies.Add(1)
	c.hold(size(r))
	slow := c.slow(len(cs))
	if slow {
		close(c.cut)
	} else {
		c.box.Put(r)
	}
	if r.Last || slow {
		cs.drop(r.ID)
	}
	return !slow
}

// drop forgets a request; false when it was forgotten already.
func (cs clients) drop(id uint64) bool {
	c := cs[id]
	if c == nil {
		return false
	}
	c.end()
	delete(cs, id)
	if c.unread.Load() {
		c.forsake()
	}
	return true
}

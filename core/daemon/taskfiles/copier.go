package taskfiles

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"hb/core"
	"hb/core/files/copies"
)

// A Mover moves the bytes for a Copier. Each call has a goroutine of its own.
type Mover interface {
	// IsEmpty reports whether there are no files to look after. It must be quick.
	IsEmpty() bool
	// Move carries out an effect, and returns the event that answers it, or nil.
	Move(ctx context.Context, e copies.Effect) copies.Event
}

// A Copier drives a copies.Machine. It is safe for concurrent use.
type Copier struct {
	files *Manager
	mover Mover
	zero  time.Time // of the machine's clock

	mu       sync.Mutex
	machine  *copies.Machine
	timer    *time.Timer
	next     core.Instant // of the timer
	self     core.NodeID
	peers    map[core.NodeID]Peer
	rosterAt time.Time
	ticket   uint64
	waiting  map[uint64]chan copies.Effect      // by ticket
	sends    map[uint64]context.CancelCauseFunc // by the ID of each open Send
}

// errAborted is the cause with which copies.Abort ends the context of a Send.
var errAborted = errors.New("the copy is no longer needed")

// rosterAge is for how long a roster is used again. A list of short tasks needs one for each result.
const rosterAge = 500 * time.Millisecond

// NewCopier returns a Copier to which the Manager reports the members. It must be created
// before the Manager runs.
func (m *Manager) NewCopier(o copies.Options, mover Mover) *Copier {
	c := &Copier{
		files: m, mover: mover, zero: time.Now().Add(-time.Second), machine: copies.New(o),
		timer: time.NewTimer(math.MaxInt64), waiting: map[uint64]chan copies.Effect{},
		sends: map[uint64]context.CancelCauseFunc{},
	}
	m.copiers = append(m.copiers, c)
	return c
}

// run gives the machine its ticks until the node ends.
func (c *Copier) run() {
	for {
		select {
		case <-c.timer.C:
			c.Tell(copies.Tick{})
		case <-c.files.o.Context.Done():
			return
		}
	}
}

func (c *Copier) now() core.Instant { return core.Instant(time.Since(c.zero)) }

// Tell passes an event to the machine. Before the first roster it does nothing, because the machine
// lists all files after that.
func (c *Copier) Tell(ev copies.Event) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.step(ev)
}

// step is Tell for a caller that holds the lock.
func (c *Copier) step(ev copies.Event) {
	ctx, now := c.files.o.Context, c.now()
	if c.peers == nil || ctx.Err() != nil {
		return
	}
	if sent, ok := ev.(copies.Sent); ok {
		c.sends[sent.ID](nil)
		delete(c.sends, sent.ID)
	}
	for _, e := range c.machine.Step(now, ev) {
		switch e := e.(type) {
		case copies.Send:
			ctx, cancel := context.WithCancelCause(ctx)
			c.sends[e.ID] = cancel
			c.files.o.Spawn(func() { c.Tell(c.mover.Move(ctx, e)) })
		case copies.Abort:
			c.sends[e.ID](errAborted)
		case copies.Placed:
			c.waiting[e.Ticket] <- e
		case copies.Released:
			c.waiting[e.Ticket] <- e
		default:
			c.files.o.Spawn(func() { c.Tell(c.mover.Move(ctx, e)) })
		}
	}
	if next := c.machine.Next(); next != c.next || next <= now {
		c.next = next
		c.timer.Reset(next.Sub(now))
	}
}

func (c *Copier) setCluster(view cluster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.self, c.peers, c.rosterAt = view.roster.Self, map[core.NodeID]Peer{}, time.Now()
	for _, p := range view.up {
		c.peers[p.ID] = p
	}
	c.step(view.roster)
}

// refresh gives the machine the present roster, unless its own is younger than maxAge.
func (c *Copier) refresh(ctx context.Context, maxAge time.Duration) error {
	c.mu.Lock()
	fresh := time.Since(c.rosterAt) < maxAge
	c.mu.Unlock()
	if fresh {
		return nil
	}
	view, err := c.files.cluster(ctx, false)
	if err == nil {
		c.setCluster(view)
	}
	return err
}

// Self returns this machine's ID, as of the last roster.
func (c *Copier) Self() core.NodeID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.self
}

// Peer returns the member that an effect names, or an error if it has gone down since.
func (c *Copier) Peer(id core.NodeID) (Peer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p, up := c.peers[id]
	if !up {
		return p, fmt.Errorf("%v is no longer up", id)
	}
	return p, nil
}

// call passes a request to the machine, and waits for its answer. The caller must call cancel.
func (c *Copier) call(ctx context.Context, request func(ticket uint64) copies.Event) (answer copies.Effect, cancel func(), err error) {
	answers := make(chan copies.Effect, 1)
	c.mu.Lock()
	c.ticket++
	ticket := c.ticket
	c.waiting[ticket] = answers
	c.step(request(ticket))
	c.mu.Unlock()
	cancel = func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.step(copies.Cancel{Ticket: ticket})
		delete(c.waiting, ticket)
	}
	for {
		select {
		case answer := <-answers:
			return answer, cancel, nil
		case <-time.After(2 * rosterAge):
			_ = c.refresh(ctx, rosterAge) // it fails only if one of the contexts has ended
		case <-ctx.Done():
			return nil, cancel, ctx.Err()
		case <-c.files.o.Context.Done():
			return nil, cancel, errStopping
		}
	}
}

// Place makes the first copies of a file. It sets the ticket of p.
func (c *Copier) Place(ctx context.Context, p copies.Place) (copies.Placed, error) {
	if err := c.refresh(ctx, rosterAge); err != nil {
		return copies.Placed{}, err
	}
	answer, cancel, err := c.call(ctx, func(ticket uint64) copies.Event {
		p.Ticket = ticket
		return p
	})
	cancel()
	placed, _ := answer.(copies.Placed)
	return placed, err
}

// Release passes on the files that are only here. With leaving, this machine counts as no copy until
// stay is called. Stay is never nil.
func (c *Copier) Release(ctx context.Context, leaving bool) (released copies.Released, stay func(), err error) {
	if err := c.refresh(ctx, 0); err != nil {
		return released, func() {}, err
	}
	answer, stay, err := c.call(ctx, func(ticket uint64) copies.Event { return copies.Release{Ticket: ticket, Leaving: leaving} })
	released, _ = answer.(copies.Released)
	return released, stay, err
}

// Targets returns the result of copies.Machine.Targets.
func (c *Copier) Targets(ctx context.Context, f copies.File, holders []core.NodeID) (targets []Peer) {
	if c.refresh(ctx, rosterAge) != nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range c.machine.Targets(f, holders) {
		targets = append(targets, c.peers[id])
	}
	return targets
}

// Leaving returns the result of copies.Machine.Leaving.
func (c *Copier) Leaving() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.machine.Leaving()
}

// Shortage returns the machine's present shortage, and when it began.
func (c *Copier) Shortage() (copies.Shortage, time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.machine.Shortage(c.now())
	return s, c.zero.Add(time.Duration(s.Since))
}

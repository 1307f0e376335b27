package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/linux/platform"
	"hb/core/locks/hold"
	"hb/core/locks/lease"
)

// The errors of locks, for errors.Is.
var (
	// ErrLockLost means that the lock was lost, or its lease not renewed in time, while the
	// function ran. It is also the context.Cause of the function's context.
	ErrLockLost = errors.New("the lock was lost")
	// ErrLocked means that another client holds the lock, and NoWait was set.
	ErrLocked = errors.New("the lock is taken")
)

// LockFunc is the work under a lock. It must return soon after ctx is cancelled.
//
// fence is a fencing token: each holder gets a higher one than those before it. No timer
// helps if the whole machine freezes, so a resource that must never see two holders has to
// refuse tokens lower than the highest it has seen.
type LockFunc func(ctx context.Context, fence uint64) error

// LockOptions change how WithLockOptions takes a lock.
type LockOptions struct {
	// NoWait returns ErrLocked instead of waiting for another holder.
	NoWait bool
	// Lease is how long the lock stays taken after this machine fails; 0 means 10 seconds.
	Lease time.Duration
}

// WithLock waits for the cluster-wide lock name, calls f, and releases the lock when f has
// returned. It is the lock of hb lock.
//
// If the lease is not renewed, as when the node hangs or is cut off, the context of f is
// cancelled when a fifth of the lease is left, before another client can get the lock. The
// client measures that time itself. WithLock then returns ErrLockLost, joined with the error
// of f. Otherwise it returns the error of f, or why it could not call f.
//
// Even after ctx has ended, WithLock waits up to 5 seconds for the node to confirm the release.
func (c *Client) WithLock(ctx context.Context, name string, f LockFunc) error {
	return c.WithLockOptions(ctx, name, LockOptions{}, f)
}

// WithLockOptions is WithLock with options.
func (c *Client) WithLockOptions(ctx context.Context, name string, o LockOptions, f LockFunc) error {
	if name == "" {
		return core.Faultf(core.CodeUsage, "a lock needs a name")
	}
	want := api.NewLock{Name: name, Wait: !o.NoWait, Lease: o.Lease.Seconds()}
	return c.hold(ctx, want, hold.Options{Lease: o.Lease, Wait: want.Wait}, f)
}

// WhileLeader calls f each time that this machine's node becomes the leader, so that f runs
// on at most one machine. The context of f is cancelled as in WithLock, and when another node
// becomes the leader. WhileLeader then drops the error of f, and waits for the next turn; it also
// waits for a node that is down. It returns when ctx ends, or when f returns by itself.
func (c *Client) WhileLeader(ctx context.Context, f LockFunc) error {
	return c.hold(ctx, api.NewLock{Wait: true, Patient: true}, hold.Options{Wait: true, Service: true}, f)
}

// holder drives a hold.Machine whose command is a Go function. The function runs in the
// caller's goroutine, and the machine in another, which alone uses these fields.
type holder struct {
	parent  context.Context // of the turns
	machine *hold.Machine
	lease   lease.Driver
	pending []hold.Event
	inbox   chan func()
	turns   chan turn     // to the caller
	done    chan struct{} // closed after exit is set
	exit    *hold.Exit

	cancel  context.CancelCauseFunc // of the latest turn
	refusal error                   // why the node has ended the latest session
}

// turn is one call of the function.
type turn struct {
	ctx   context.Context
	fence uint64
}

func (c *Client) hold(ctx context.Context, want api.NewLock, o hold.Options, f LockFunc) error {
	if ctx.Err() != nil {
		return ended(ctx)
	}
	if err := platform.Check(); err != nil { // leases are measured on its clock
		return err
	}
	o.Command, o.Remote, want.ClientRenews = "the function", c.Dial != nil, c.Dial != nil
	o.StartUnconfirmed = true
	h := &holder{machine: hold.New(o), inbox: make(chan func()), turns: make(chan turn, 1), done: make(chan struct{})}
	// The session outlives ctx: the lock must stay until f has returned.
	session, hangUp := context.WithCancel(context.WithoutCancel(ctx))
	defer hangUp()
	brief := c.WithoutReconnect()
	defer brief.transport.CloseIdleConnections()
	h.lease.Config = lease.Config{
		Context: session, Request: want, Stream: c, Brief: brief, Post: h.post, Step: h.step,
		Queue: func(e hold.Event) { h.pending = append(h.pending, e) }, Note: func(hold.Note) {}, Connected: func(net.Conn) {},
	}
	go h.run(ctx)
	var result error
	for called := false; ; called = true {
		select {
		case t := <-h.turns:
			result = h.call(f, t)
		case <-h.done:
			return h.outcome(ctx, called, result)
		}
	}
}

// call calls f. If f panics, the lock is released while the panic continues.
func (h *holder) call(f LockFunc, t turn) error {
	returned := false
	defer func() {
		h.post(func() {
			if !returned {
				h.step(hold.Stop{})
			}
			// With a Failure the machine checks whether the lease had run out meanwhile.
			h.step(hold.Exited{Role: hold.Command, Failure: "it has returned"})
			h.cancel(nil)
		})
		if !returned {
			<-h.done
		}
	}()
	err := f(t.ctx, t.fence)
	returned = true
	return err
}

// outcome returns the error of a holder that has exited.
func (h *holder) outcome(ctx context.Context, called bool, result error) error {
	service := h.lease.Request.Name == ""
	switch cause := h.exit.Cause; {
	case cause == hold.Finished && service && ctx.Err() != nil && result == ctx.Err():
		return ended(ctx) // as on the members that do not lead
	case cause == hold.Finished:
		return result
	case cause == hold.Conflict:
		return ErrLocked
	case cause == hold.Stopped, service && ctx.Err() != nil:
		return ended(ctx)
	case called && !service:
		return errors.Join(fmt.Errorf("%w: %w", ErrLockLost, h.exit.Fault), result)
	case h.refusal != nil:
		return h.refusal
	}
	return h.exit.Fault
}

func (h *holder) post(f func()) {
	select {
	case h.inbox <- f:
	case <-h.done:
	}
}

func (h *holder) run(ctx context.Context) {
	defer close(h.done)
	h.parent = ctx
	stop := ctx.Done()
	for h.step(hold.Tick{}); h.exit == nil; {
		select {
		case f := <-h.inbox:
			f()
		case <-stop:
			stop = nil
			h.step(hold.Stop{})
		case <-time.After(lease.Sleep(h.machine)):
			h.step(hold.Tick{})
		}
	}
}

// step gives the machine an event, and then those that its effects have queued.
func (h *holder) step(e hold.Event) {
	if lost, ok := e.(hold.Lost); ok {
		h.refusal = lost.Fault
	}
	for h.pending = append(h.pending, e); len(h.pending) > 0; h.pending = h.pending[1:] {
		for _, effect := range h.machine.Step(lease.Now(), h.pending[0]) {
			h.apply(effect)
		}
	}
}

// apply carries out an effect. A function has no watchdog, addresses or checks.
func (h *holder) apply(effect hold.Effect) {
	switch e := effect.(type) {
	case hold.Acquire:
		h.lease.Acquire()
	case hold.Renew:
		h.lease.Renew(e)
	case hold.Release:
		h.lease.Release(e.Reason)
	case hold.Start:
		t := turn{fence: uint64(e.Fence)}
		t.ctx, h.cancel = context.WithCancelCause(h.parent)
		h.turns <- t
	case hold.Terminate, hold.Kill:
		h.cancel(ErrLockLost)
	case hold.Exit:
		h.exit = &e
	}
}

package sim

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/node"
	"hb/core/tasks/supervise"
	"hb/core/wire"
)

const (
	// socketDelay is how long a message between a node and its runner process
	// takes; equal for all, so that they stay in order.
	socketDelay = 30 * time.Microsecond
	// runnerStart is how long a runner process takes to begin.
	runnerStart = 5 * time.Millisecond
)

// runner is the runner process of a host: its supervisor, and the processes that
// it has started.
type runner struct {
	c       *children
	m       *supervise.Machine
	grants  map[uint64]*wire.Grant // of what is not forked yet, by fence
	session *session               // the node that is connected; nil: none
	tickAt  moment
	deaf    bool // it reads no orders for now
	unread  []func()
}

// whenAwake has the runner process do something now, or when it reads orders again.
func (r *runner) whenAwake(do func()) {
	if r.deaf {
		r.unread = append(r.unread, do)
		return
	}
	do()
}

// StallRunner has a host's runner process read no orders for a while, so that the node
// takes grants and starts none.
func (w *World) StallRunner(i int, d time.Duration) {
	r := w.hosts[i].children.runner
	if r == nil || r.deaf {
		return
	}
	w.trace.note(w.hosts[i], "the runner process reads nothing for %s", d)
	r.deaf = true
	w.after(d, func() {
		unread := r.unread
		r.deaf, r.unread = false, nil
		for _, do := range unread {
			do()
		}
	})
}

// session is the connection of one process of a node to a runner process.
type session struct {
	c       *children
	life    int
	runner  *runner // nil: not connected yet
	waiting []func(*runner)
	reads   map[uint64]bool
	closed  bool
}

// adopt begins a session of the node, as it wishes, with the runner process that
// is there or with a new one.
func (c *children) adopt(e node.RunnerOrder) {
	s := &session{c: c, life: c.h.life, reads: map[uint64]bool{}}
	c.session = s
	s.order(e)
	delay := socketDelay
	if c.runner == nil {
		delay = runnerStart
	}
	c.h.w.after(delay, func() {
		if !s.closed {
			s.connect()
		}
	})
}

func (s *session) connect() {
	c := s.c
	if c.runner == nil {
		c.runner = &runner{c: c, grants: map[uint64]*wire.Grant{}, tickAt: never,
			m: supervise.New(c.h.clock(), supervise.Options{Linger: c.h.w.options.Linger})}
		c.h.w.trace.note(c.h, "a runner process begins")
	}
	s.runner, c.runner.session = c.runner, s
	c.runner.step(supervise.Came{})
	waiting := s.waiting
	s.waiting = nil
	for _, do := range waiting {
		s.send(do)
	}
}

// send brings something to the runner process.
func (s *session) send(do func(*runner)) {
	switch {
	case s.closed:
	case s.runner == nil:
		s.waiting = append(s.waiting, do)
	default:
		s.c.h.w.after(socketDelay, func() {
			s.runner.whenAwake(func() {
				if !s.closed && s.c.runner == s.runner {
					do(s.runner)
				}
			})
		})
	}
}

// tell brings something to the node.
func (s *session) tell(ev node.RunnerAnswer) { s.bring(socketDelay, ev) }

// answer brings output to the node: files are read in any order.
func (s *session) answer(o *wire.RunnerOutput) {
	s.bring(socketDelay+s.c.h.reading(), output(o))
}

func output(o *wire.RunnerOutput) node.RunnerAnswer {
	return node.RunnerAnswer{Body: &wire.FromRunner_Output{Output: o}}
}

func (s *session) bring(delay time.Duration, ev node.RunnerAnswer) {
	s.c.h.w.after(delay, func() {
		if s.closed {
			return
		}
		if o, is := ev.Body.(*wire.FromRunner_Output); is {
			delete(s.reads, o.Output.Ticket)
		}
		s.c.h.deliver(s.life, ev)
	})
}

// close is the end of a session, from either side.
func (s *session) close() {
	if s != nil {
		s.closed = true
	}
}

// start has the runner process start an attempt. A simulated process needs no command or user: it acts
// on the grant.
func (c *children) start(e node.StartAttempt) {
	if c.session == nil {
		return
	}
	exec := &wire.RunnerExec{Fence: e.Grant.Fence, Until: int64(e.Until), Abreast: e.Abreast, LimitNanos: e.Grant.Spec.GetTimeLimitNanos()}
	exec.Detached, exec.StartBy = e.Grant.Spec.GetExec(), int64(e.StartBy)
	exec.Signal = int32(unix.SignalNum("SIG" + e.Grant.Spec.GetSignal()))
	c.session.send(func(r *runner) {
		r.grants[exec.Fence] = e.Grant
		r.step(supervise.Order{Body: &wire.ToRunner_Exec{Exec: exec}})
	})
}

// order brings an order of the node to its runner process.
func (c *children) order(e node.RunnerOrder) {
	s := c.session
	switch o := e.Body.(type) {
	case *wire.ToRunner_Adopt:
		c.adopt(e)
		c.h.measureMemory(new(wire.MemoryQuery)) // tells the node that it can ask
		return
	case *wire.ToRunner_Measure:
		c.h.measureMemory(o.Measure)
		return
	case *wire.ToRunner_Read:
		if s == nil || s.closed {
			c.h.later(0, output(&wire.RunnerOutput{Ticket: o.Read.Ticket}))
			return
		}
		s.reads[o.Read.Ticket] = true
	case *wire.ToRunner_Drop:
		delete(c.fetching, core.Fence(o.Drop))
	}
	if s != nil {
		s.order(e)
	}
}

func (s *session) order(e node.RunnerOrder) {
	s.send(func(r *runner) {
		switch o := e.Body.(type) {
		case *wire.ToRunner_Drop:
			s.c.dropSpool(core.Fence(o.Drop))
			return
		case *wire.ToRunner_Read:
			s.c.read(reading{o.Read, s})
			return
		}
		r.step(supervise.Order{Body: e.Body})
	})
}

// nodeGone is the end of the node's process.
func (c *children) nodeGone(forGood bool) {
	s, r := c.session, c.runner
	s.close()
	c.session = nil
	if r == nil || s == nil || r.session != s {
		return
	}
	c.h.w.after(socketDelay, func() {
		if c.runner != r || r.session != s {
			return // another node is there already
		}
		r.session = nil
		if forGood {
			r.step(supervise.Order{Body: &wire.ToRunner_Quit{Quit: true}})
		}
		r.step(supervise.Went{})
	})
}

// runnerGone is the end of the runner process: leaders of process groups die
// with it. What else belongs to an attempt may live on; an exclusive one's does
// not, here, for against that there is only the next runner process.
func (c *children) runnerGone() {
	r := c.runner
	if r == nil {
		return
	}
	c.runner = nil
	for _, fence := range sortedKeys(c.byFence) {
		k := c.byFence[fence]
		if k.alive && k.runner == r && (k.Spec.Leased() || c.h.luck.IntN(3) > 0) {
			c.finish(k, 0, int32(syscall.SIGKILL))
		}
	}
	s := r.session
	if s == nil {
		return
	}
	s.close()
	for _, ticket := range sortedKeys(s.reads) {
		c.h.later(socketDelay, output(&wire.RunnerOutput{Ticket: ticket}))
	}
	c.h.later(socketDelay, node.Orphaned{})
}

// later runs something if the runner process of now is still there.
func (r *runner) later(d time.Duration, do func()) {
	r.c.h.w.after(d, func() {
		if r.c.runner == r {
			do()
		}
	})
}

// step moves the supervisor and carries out what it wants.
func (r *runner) step(ev supervise.Event) {
	h := r.c.h
	if h.w.broken != nil || r.c.runner != r {
		return
	}
	for _, f := range append([]supervise.Effect(nil), r.m.Step(h.clock(), ev)...) {
		r.carry(f)
		if r.c.runner != r {
			return
		}
	}
	r.schedule()
}

func (r *runner) carry(f supervise.Effect) {
	c := r.c
	switch f := f.(type) {
	case supervise.Fork:
		c.fork(r, r.grants[f.Exec.Fence])
		delete(r.grants, f.Exec.Fence)
	case supervise.Kill:
		if k := c.byFence[f.Fence]; k != nil && k.alive {
			c.kill(k, f.Sig)
		}
	case supervise.Signal: // a simulated command has no children
		r.carry(supervise.Kill(f))
	case supervise.Reap:
		c.reap(f.Started)
		r.later(2*time.Millisecond, func() { r.step(supervise.Reaped{Fence: core.Fence(f.Started.GetFence())}) })
	case supervise.Answer:
		if r.session != nil {
			r.session.tell(node.RunnerAnswer(f))
		}
	case supervise.Exit:
		c.h.w.trace.note(c.h, "the runner process ends")
		c.runnerGone()
	default:
		c.h.w.fail("every effect is known to the driver", "%T", f)
	}
}

// waits is how many attempts the runner process is to begin when others have ended.
func (c *children) waits() int {
	if c.runner == nil {
		return 0
	}
	return c.runner.m.Waiting()
}

// schedule sees to it that a tick is on the heap at the supervisor's deadline.
func (r *runner) schedule() {
	h, next := r.c.h, r.m.Next()
	if next == core.Never {
		return
	}
	at := max(h.when(next), h.w.now)
	if at >= r.tickAt {
		return
	}
	r.tickAt = at
	h.w.queue.Add(at, func() {
		if r.tickAt != at {
			return
		}
		r.tickAt = never
		if r.m.Next() > h.clock() {
			r.schedule() // it was put off meanwhile
			return
		}
		r.step(supervise.Tick{})
	})
}

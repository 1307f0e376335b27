package daemon

import (
	"context"
	"runtime"
	"runtime/debug"
	"strings"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/tasks/runner"
)

// machine is the node as the loop sees it; *node.Node is one.
type machine interface {
	// Step takes an event at a time and gives what is to be done, in order.
	// The slice is valid until the next Step.
	Step(now core.Instant, ev node.Event) []node.Effect
	// Next is when a Tick is due.
	Next() core.Instant
}

// An aborter is a machine that can stop in order after some panics; see [node.Node.Abort].
type aborter interface {
	Abort(value any) []node.Effect
}

var _ aborter = (*node.Node)(nil)

// shutdownLimit is how long an orderly stop may take. The node gives itself
// less; this is for one that does not come to an end.
const shutdownLimit = runner.StopAfter + 15*time.Second

// together is how many events may share one time and one flush: a step takes
// microseconds, so that all of them take no more than a millisecond or two.
const together = 64

// overtaking is how many datagrams may overtake each other event. The limit keeps a
// flood of them from holding up frames and clients.
const overtaking = 4

// loop owns the machine and the table of clients.
type loop struct {
	machine machine
	now     func() core.Instant
	queue   *queue
	clients clients
	// carry carries out every effect but Reply and Stop, and never waits.
	carry func(node.Effect)
	// flush lets go what carry has gathered. It comes before the loop waits,
	// and now and then.
	flush func()
	// seen is told of each event before the machine is, stepped when it was.
	seen    func(node.Event)
	stepped func(now core.Instant)
	// late is told how long after its machine's time the loop woke up; mostly
	// it is early.
	late func(time.Duration)
	// turned is told that the loop goes round: nothing holds it up. It does so
	// every longest, or sooner.
	turned  func(now core.Instant)
	longest time.Duration
	// explain, if not nil, replaces an error of the disk by its cause.
	explain func(error) error

	at      core.Instant // the time of what is being taken
	next    core.Instant // when the machine wanted to be woken, as the loop went to sleep
	later   []node.Event // of the loop's own, for after this step
	stall   stall        // the last one
	stopped bool
	fault   *core.Fault
}

// run gives the machine its events until it stops. When ctx ends it is asked to
// stop; nil means that it stopped in order.
func (l *loop) run(ctx context.Context) *core.Fault {
	defer close(l.queue.done)
	timer := time.NewTimer(0)
	defer timer.Stop()
	const unarmed core.Instant = -1 // a machine may want to be woken at 0, which is at once
	armed := unarmed                // what the timer was set to
	asked, late := ctx.Done(), make(<-chan time.Time)
	l.at = l.now()
	for !l.stopped {
		l.turned(l.at)
		if l.next = l.machine.Next(); l.next != armed {
			armed = l.next
			timer.Reset(l.until(l.next))
		}
		l.flush()
		select {
		case i := <-l.queue.in:
			l.wakeUp()
			l.take(i)
			l.takeMore(min(len(l.queue.in), together))
			if l.expectsMoreChanges(i) {
				l.takeImminent()
			}
		case i := <-l.queue.datagrams.ready:
			l.wakeUp()
			l.takeDatagram(i)
			l.takeMore(min(len(l.queue.in), together))
		case ev := <-l.queue.disk:
			l.wakeUp()
			l.step(ev)
		case <-timer.C:
			armed = unarmed
			l.tick()
		case <-asked:
			asked, late = nil, time.After(shutdownLimit)
			l.wakeUp()
			l.step(node.Shutdown{Restart: restarting(ctx)})
		case <-late:
			return core.Faultf(core.CodeTimeout, "the node did not shut down within %v", shutdownLimit)
		}
	}
	return l.fault
}

// until is the time to sleep. Go's timers stand still while the machine is
// suspended, the machine's clock does not: a short sleep (longest) bounds what
// that costs.
func (l *loop) until(next core.Instant) time.Duration {
	if next == core.Never {
		return l.longest
	}
	return min(max(next.Sub(l.now()), 0), l.longest)
}

// tick lets time pass, but first hands over what had come before it did: a
// process that was paused must read its mail before it judges others.
func (l *loop) tick() {
	l.wakeUp()
	l.takeUrgent(queueLength)
	l.takeMore(len(l.queue.in))
	l.flush() // the tick may compute a report, or a slice of long work
	l.readClock(l.at)
	if l.stopped || l.machine.Next() > l.at {
		return
	}
	l.step(node.Tick{})
	if l.machine.Next() <= l.at+1 {
		// More such work follows at once. The readers of the sockets must run in between, and the
		// goroutines that encode reports must not pile up.
		l.flush()
		runtime.Gosched()
	}
}

// wakeUp reads the clock after a sleep, and tells how much too long that was: a machine that
// wants to be woken at once may name any time that has passed.
func (l *loop) wakeUp() {
	due := max(l.next, l.at)
	l.readClock(min(due, l.at.Add(l.longest)))
	l.late(l.at.Sub(due))
}

// takeMore gives the machine what else has come: all at one time, and what it
// sends for that leaves together.
func (l *loop) takeMore(n int) {
	for l.takeUrgent(together); n > 0 && !l.stopped; n-- {
		l.take(<-l.queue.in)
		l.takeUrgent(overtaking)
	}
}

// expectsMoreChanges reports whether i is a change, and other clients may be about to send theirs.
// Reads do not count: their handlers may compute for long, and the loop must not wait for those.
func (l *loop) expectsMoreChanges(i input) bool {
	isChange := i.client != nil && i.client.change != nil
	return isChange && len(l.clients) > 1
}

// takeImminent lets the goroutines run that are ready, and gives the machine what they bring.
//
// Go runs a goroutine right after the one that has woken it. So the loop would take one change,
// and a stream would send it to the leader, before the next handler gets the processor. That costs
// system calls on both machines for each change.
func (l *loop) takeImminent() {
	runtime.Gosched()
	if n := min(len(l.queue.in), together); n > 0 && !l.stopped {
		l.readClock(l.at)
		l.takeMore(n)
	}
}

// takeUrgent gives the machine what the disk has done, and at most n datagrams.
func (l *loop) takeUrgent(n int) {
	l.takeWritten()
	for n = min(n, len(l.queue.datagrams.ready)); n > 0 && !l.stopped; n-- {
		l.takeDatagram(<-l.queue.datagrams.ready)
		l.takeWritten()
	}
}

// takeDatagram frees a datagram's place in the queue, and gives the datagram to the machine.
func (l *loop) takeDatagram(i input) {
	l.queue.datagrams.release(i)
	l.take(i)
}

// takeWritten gives the machine what the disk has done.
func (l *loop) takeWritten() {
	for !l.stopped {
		select {
		case ev := <-l.queue.disk:
			l.step(ev)
		default:
			return
		}
	}
}

// take gives the machine what came from outside.
func (l *loop) take(i input) {
	switch ev := i.ev.(type) {
	case node.Asked:
		if l.isAbandoned(i.client) {
			l.logDrop()
			i.client.end()
			return
		}
		l.clients[ev.ID] = i.client
	case node.Datagram, node.Frame:
		l.readClock(l.at) // round trips and leases need a time that is not before the message was sent
	case node.Gone:
		if !l.clients.drop(ev.ID) {
			return // it had its last answer
		}
	}
	l.step(i.ev)
	if i.done != nil {
		i.done()
	}
}

// step runs the machine and carries out what it wants, then what came of that.
func (l *loop) step(ev node.Event) {
	if failed, is := ev.(node.DiskFailed); is && l.explain != nil {
		ev = node.DiskFailed{Err: l.explain(failed.Err)}
	}
	l.seen(ev)
	l.stepped(l.at)
	for _, f := range l.effectsOf(ev) {
		switch f := f.(type) {
		case node.Reply:
			if !l.clients.reply(f) {
				l.later = append(l.later, node.Gone{ID: f.ID})
			}
		case node.Stop:
			l.stopped, l.fault = true, f.Fault
		default:
			l.carry(f)
		}
	}
	if failed, is := ev.(node.DiskFailed); is && !l.stopped {
		l.stopped, l.fault = true, service.DiskFault(failed.Err)
	}
	for len(l.later) > 0 && !l.stopped {
		next := l.later[0]
		l.later = l.later[1:]
		l.step(next)
	}
}

// effectsOf steps the machine. If that panics and the machine can abort, effectsOf returns its
// last effects, followed by the stack trace as log lines. Any other panic ends the process.
func (l *loop) effectsOf(ev node.Event) (effects []node.Effect) {
	defer func() {
		value := recover()
		if value == nil {
			return
		}
		if m, ok := l.machine.(aborter); ok {
			effects = m.Abort(value)
		}
		if effects == nil {
			panic(value)
		}
		effects = append(effects, node.LogLine{Warn: true, Text: "this node has hit a bug in hb; please report it with this stack trace:"})
		for line := range strings.Lines(string(debug.Stack())) {
			effects = append(effects, node.LogLine{Text: "    " + strings.TrimSpace(line)})
		}
	}()
	return l.machine.Step(l.at, ev)
}

package supervise

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"hb/core"
	"hb/core/wire"
)

// The thresholds (the package comment says what each is for).
const (
	KillAfter  = 5 * time.Second
	StopGrace  = 30 * time.Second
	IdleLinger = 10 * time.Second

	// leaseAgain is how often what outlives its lease is killed: what it forks
	// meanwhile must not escape.
	leaseAgain = 100 * time.Millisecond
	// tellAfter is how long an attempt has run when the daemon is told that it
	// runs. Most have ended by then: that is all there is to tell.
	tellAfter = 20 * time.Millisecond
	// quitPatience is how long the end of this process waits for processes that
	// SIGKILL does not end because they are stuck in the kernel.
	quitPatience = 10 * time.Second
	// While others wait to begin, ends are gathered for endsFor, but no more than
	// endsMost.
	endsFor  = 10 * time.Millisecond
	endsMost = 16
)

// Forever is a Linger without end.
const Forever = time.Duration(1<<63 - 1)

// Options is what the machine is told at its start.
type Options struct {
	// Linger is how long attempts go on without a daemon.
	Linger time.Duration
}

// Event is what happens to the runner process.
type Event interface{ event() }

type (
	// Tick says only that time has passed; due at Next.
	Tick struct{}

	// Order is the daemon's.
	Order struct{ Body wire.RunnerOrder }

	// Stop ends everything in order: the machine stops.
	Stop struct{}

	// Came says that there is a daemon.
	Came struct{}

	// Went says that there is none any more. Relaying says that another runner process has
	// attempts, which would end with this one.
	Went struct{ Relaying bool }

	// Homeless says that the data directory is gone.
	Homeless struct{}

	// Forked says that a Fork became a process.
	Forked struct{ Started *wire.Started }

	// Ended says that an attempt's process has ended, and that nothing of it is
	// left; or why it never became one.
	Ended struct {
		Fence  core.Fence
		Result *wire.Result
		// Finished says that the command had exited before any signal. Its result then stands,
		// even if a time limit or a cancellation came while the runner process was cleaning up.
		Finished bool
	}

	// Unable says that a Fork did not become a process for a reason of this machine,
	// and not of the command: it may begin elsewhere, or later.
	Unable struct{ Fence core.Fence }

	// Reaped answers Reap.
	Reaped struct{ Fence core.Fence }
)

func (Tick) event()     {}
func (Order) event()    {}
func (Stop) event()     {}
func (Came) event()     {}
func (Went) event()     {}
func (Homeless) event() {}
func (Forked) event()   {}
func (Ended) event()    {}
func (Unable) event()   {}
func (Reaped) event()   {}

// Effect is what the runner process is to do.
type Effect interface{ effect() }

type (
	// Fork makes a process of an attempt; Forked and Ended follow, or Ended
	// alone.
	Fork struct{ Exec *wire.RunnerExec }

	// Kill sends a signal to everything of an attempt.
	Kill struct {
		Fence core.Fence
		Sig   syscall.Signal
	}

	// Signal sends a signal to the command of an attempt alone.
	Signal struct {
		Fence core.Fence
		Sig   syscall.Signal
	}

	// Reap ends what an earlier runner process may have left of an attempt.
	// Reaped follows.
	Reap struct{ Started *wire.Started }

	// Answer is for the daemon, if there is one.
	Answer struct{ Body wire.RunnerAnswer }

	// Exit ends the runner process; nothing follows.
	Exit struct{}
)

func (Fork) effect()   {}
func (Kill) effect()   {}
func (Signal) effect() {}
func (Reap) effect()   {}
func (Answer) effect() {}
func (Exit) effect()   {}

// Machine is the supervisor.
type Machine struct {
	opt     Options
	effects []Effect

	attempts []*attempt   // sorted by fence
	queue    []*attempt   // of them: those that have not begun, in the order in which they will
	busy     int          // of them: how many have begun and not ended
	ends     []*attempt   // of which it is still to be told how they ended
	endsDue  core.Instant // when at the latest; Never: there are none
	gone     core.Instant // since when there is no daemon; Never: there is one
	met      bool         // there has been one
	quitting core.Instant // when to exit at the latest; Never: not quitting
	relaying bool         // as of the last Went
	staying  bool         // it would have quit, but for detached attempts
	stopping bool
	exited   bool
}

// New makes a supervisor without attempts, as yet without a daemon.
func New(now core.Instant, opt Options) *Machine {
	return &Machine{opt: opt, gone: now, quitting: core.Never, endsDue: core.Never}
}

// Attempts is how many attempts run here, or have ends that were not released.
func (m *Machine) Attempts() int { return len(m.attempts) }

// Step takes an event and gives what is to be done, in order. The slice is
// valid until the next Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.effects = m.effects[:0]
	switch ev := ev.(type) {
	case Order:
		m.ordered(now, ev.Body)
	case Forked:
		m.forked(now, ev.Started)
	case Ended:
		m.ended(now, ev)
	case Unable:
		m.unable(ev.Fence)
	case Reaped:
		m.answer(&wire.FromRunner_Gone{Gone: uint64(ev.Fence)})
	default:
		m.life(now, ev)
	}
	m.lookAtDue(now)
	m.tellEnds(now)
	m.perhapsExit(now)
	return m.effects
}

// ordered carries out what the daemon wants.
func (m *Machine) ordered(now core.Instant, o wire.RunnerOrder) {
	switch o := o.(type) {
	case *wire.ToRunner_Exec:
		m.exec(now, o.Exec)
	case *wire.ToRunner_Recall:
		m.recall(core.Fence(o.Recall))
	case *wire.ToRunner_Renew:
		if a := m.find(core.Fence(o.Renew.GetFence())); a != nil && a.until != 0 {
			a.until = max(a.until, core.Instant(o.Renew.GetUntil()))
		}
	case *wire.ToRunner_Terminate:
		if a := m.find(core.Fence(o.Terminate.GetFence())); a != nil {
			m.terminate(now, a, byWish, a.graceFor(time.Duration(o.Terminate.GetGraceNanos()), o.Terminate.GetMayExtend()))
		}
	case *wire.ToRunner_Adopt:
		m.adopt(now, o.Adopt.GetAttempts())
	case *wire.ToRunner_Disown:
		m.disown(now, core.Fence(o.Disown))
	case *wire.ToRunner_Release:
		if a := m.find(core.Fence(o.Release)); a != nil && a.result != nil {
			m.remove(a)
		}
	case *wire.ToRunner_Quit:
		m.quitOrStay(now)
	}
}

// life takes what concerns the process as a whole.
func (m *Machine) life(now core.Instant, ev Event) {
	switch ev := ev.(type) {
	case Came:
		m.gone, m.met, m.staying = core.Never, true, false
	case Went:
		m.gone, m.relaying = now, ev.Relaying
	case Homeless:
		m.quit(now)
	case Stop:
		m.stopping = true
		m.recallAll()
		for _, a := range m.attempts {
			m.terminate(now, a, byStop, a.graceFor(StopGrace, false))
		}
	}
}

// quit ends everything at once, unless a detached attempt runs.
func (m *Machine) quit(now core.Instant) {
	if m.quitting != core.Never {
		return
	}
	if slices.ContainsFunc(m.attempts, (*attempt).runsDetached) {
		m.stay(now)
		return
	}
	m.quitting = now.Add(quitPatience)
	m.recallAll()
	for _, a := range m.attempts {
		m.kill(now, a, byStop)
	}
}

// exec begins an attempt, unless it is here already, or puts it into the queue.
func (m *Machine) exec(now core.Instant, e *wire.RunnerExec) {
	f := core.Fence(e.GetFence())
	at, known := m.place(f)
	if known {
		return
	}
	if e.GetStartBy() != 0 && now >= core.Instant(e.StartBy) {
		m.answer(&wire.FromRunner_Unbegun{Unbegun: uint64(f)})
		return
	}
	a := &attempt{fence: f, exec: e, limit: time.Duration(e.GetLimitNanos()), until: core.Instant(e.GetUntil()), kill: core.Never, limitAt: core.Never, tellAt: core.Never}
	a.ownGrace, a.signal = time.Duration(e.GetGraceNanos()), syscall.Signal(e.GetSignal())
	a.detached = e.GetDetached()
	m.attempts = slices.Insert(m.attempts, at, a)
	switch {
	case m.stopping || m.quitting != core.Never:
		m.conclude(now, a, &wire.Result{Lost: true, Error: "the runner process ends"})
	case e.GetAbreast() > 0 && (m.busy >= int(e.Abreast) || len(m.queue) > 0):
		a.abreast = int(e.Abreast)
		m.queue = append(m.queue, a)
	default:
		m.begin(a)
	}
}

// adopt tells a daemon what became of the attempts that it names, and ends the
// others.
func (m *Machine) adopt(now core.Instant, named []*wire.Started) {
	wanted := map[core.Fence]bool{}
	for _, s := range named {
		f := core.Fence(s.GetFence())
		wanted[f] = true
		switch a := m.find(f); {
		case a == nil && s.GetDetached(): // what it has left behind goes on
			m.answer(&wire.FromRunner_Gone{Gone: uint64(f)})
		case a == nil:
			m.put(Reap{s})
		case a.queued():
			m.recall(f)
		case a.result != nil:
			m.tellEnd(a)
		case a.started != nil:
			m.tell(a)
		}
	}
	for _, a := range slices.Clone(m.attempts) {
		if !wanted[a.fence] && !a.detached {
			m.disown(now, a.fence)
		}
	}
}

// disown ends an attempt whose end nobody wants to know. It reports on a detached one instead.
func (m *Machine) disown(now core.Instant, f core.Fence) {
	switch a := m.find(f); {
	case a == nil:
		m.put(Reap{&wire.Started{Fence: uint64(f)}})
	case a.detached && a.result != nil:
		m.tellEnd(a)
	case a.detached && a.started != nil:
		m.tell(a)
	case a.detached:
	case a.result != nil || m.unqueue(a):
		a.untold = false
		m.remove(a)
		m.answer(&wire.FromRunner_Gone{Gone: uint64(f)})
	default:
		a.stray, a.tellAt = true, core.Never
		m.terminate(now, a, byStop, a.graceFor(KillAfter, true))
	}
}

// lookAtDue insists on ends, and begins those whose time has come.
func (m *Machine) lookAtDue(now core.Instant) {
	for _, a := range m.attempts {
		if now < a.due() {
			continue
		}
		if now >= a.tellAt {
			m.tell(a)
		}
		switch {
		case now < a.due():
		case a.leaseOver(now):
			m.kill(now, a, byLease)
		case now >= a.kill:
			m.kill(now, a, a.cause)
		default:
			m.terminate(now, a, byLimit, a.graceFor(KillAfter, true))
		}
	}
	if m.gone != core.Never && now >= m.leaveAt() {
		m.quit(now)
	}
}

// leaveAt is when a process without a daemon goes.
func (m *Machine) leaveAt() core.Instant {
	linger := m.opt.Linger
	switch {
	case m.staying:
		linger = m.stayFor()
	case !m.met && m.relaying:
		linger = max(linger, IdleLinger)
	case !m.met:
		linger = IdleLinger
	case len(m.attempts) == 0 && !m.relaying:
		linger = min(linger, IdleLinger)
	}
	if linger == Forever {
		return core.Never
	}
	return m.gone.Add(linger)
}

// perhapsExit ends the process when nothing holds it any more.
func (m *Machine) perhapsExit(now core.Instant) {
	if m.exited || m.quitting == core.Never && !m.stopping {
		return
	}
	if m.busy == 0 || now >= m.quitting {
		m.exited = true
		m.put(Exit{})
	}
}

// Next is when the machine wants a Tick at the latest.
func (m *Machine) Next() core.Instant {
	if m.exited {
		return core.Never
	}
	next := m.quitting
	if m.gone != core.Never && m.quitting == core.Never {
		next = core.Earlier(next, m.leaveAt())
	}
	for _, a := range m.attempts {
		next = core.Earlier(next, a.due())
	}
	return core.Earlier(next, m.endsDue)
}

func (m *Machine) put(e Effect) { m.effects = append(m.effects, e) }

func (m *Machine) answer(a wire.RunnerAnswer) { m.put(Answer{a}) }

func (m *Machine) place(f core.Fence) (int, bool) {
	return slices.BinarySearchFunc(m.attempts, f, func(a *attempt, f core.Fence) int { return cmp.Compare(a.fence, f) })
}

// find gives the attempt with a fence, nil if there is none.
func (m *Machine) find(f core.Fence) *attempt {
	at, ok := m.place(f)
	if !ok {
		return nil
	}
	return m.attempts[at]
}

func (m *Machine) remove(a *attempt) {
	at, _ := m.place(a.fence)
	m.attempts = slices.Delete(m.attempts, at, at+1)
}

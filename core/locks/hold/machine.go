package hold

import (
	"time"

	"hb/core"
)

const (
	// stopWithin is how long a process may take to end after SIGTERM while the lease lasts.
	stopWithin = 30 * time.Second
	// retryAfter is the pause before the lock is asked for again.
	retryAfter = time.Second
	// AnswerLimit is how long a holder that does not wait for a taken lock waits for the
	// node's answer, unless its lease or Options.Timeout asks for more. It then releases its
	// session, which takes lease.AnswerWithin if the node hangs. The help of hb lock gives the sum.
	AnswerLimit = 30 * time.Second
	// Overtime is the grace period after Options.WaitLimit. It bounds the wait for the node's
	// first answer, and for an address that is in use.
	Overtime = 5 * time.Second
)

// Options describe the work under a lock. The strings serve for messages; an
// empty one means that there is no such thing.
type Options struct {
	Command, Standby, Address, Prefer string
	Checks                            Checks

	// Lease is the length of the lease; 0 means core.Lease.
	Lease time.Duration
	// StandbyTimeout is how long the standby may take to exit after SIGTERM; 0 means 30 seconds.
	StandbyTimeout time.Duration
	// Leader says that the lock is the one that only the leader's clients get.
	Leader bool
	// Wait makes the holder wait for a lock that is taken.
	Wait bool
	// Service makes the holder ask again after it has lost the lock.
	Service bool
	// Daemon says that the command is not meant to exit, even with code 0.
	Daemon bool
	// WholeTree says that no process of the command may outlive the lock. It is for services.
	WholeTree bool
	// Remote makes the holder renew unasked: its node cannot see whether it is alive.
	Remote bool
	// StartUnconfirmed starts the work before the node has the confirmation of its grant. It is
	// for work that cannot keep the lock while the holder is stopped or dead.
	StartUnconfirmed bool

	// After WaitLimit without the lock the holder exits with Conflict, after Timeout
	// with Failed, and after Patience it issues Impatient. Zero means never.
	WaitLimit, Timeout, Patience time.Duration
}

type phase int

const (
	idle phase = iota
	waiting
	holding
	stopping
	releasing
	exiting
	exited
)

// process is what the machine knows of the process of one role.
type process struct {
	running bool
	ending  bool         // it was sent SIGTERM or SIGKILL
	killAt  core.Instant // 0: no SIGKILL is due
	warnAt  core.Instant // when to warn that it outlasts the wait limit; 0: never
}

// outcome is how a session ends.
type outcome struct {
	exit   Exit
	reason string // for the cluster's events
	retry  bool
}

// round is the machine's state from one tenure to the next.
type round struct {
	began     core.Instant // 0: before the first Step
	askAt     core.Instant
	impatient bool // Impatient was issued
	worked    bool // the command or the address was started
}

// A Machine is the holder of one lock.
type Machine struct {
	opt     Options
	phase   phase
	round   round
	outcome outcome
	quit    bool // the user wants the holder to end

	procs   [Roles]process
	lease   lease
	address address
	check   checker
	ready   checker
	prefer  preference
	unfit   unfitness

	now, next core.Instant
	out       []Effect
}

// New returns a machine that starts at its first Step.
func New(opt Options) *Machine {
	opt.Checks.setDefaults()
	return &Machine{opt: opt}
}

// Next returns when the machine needs a Tick at the latest.
func (m *Machine) Next() core.Instant { return m.next }

// Waiting reports whether the holder waits for the lock.
func (m *Machine) Waiting() bool { return m.phase == waiting }

// Step takes an event and returns what is to be done.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.now, m.next, m.out = now, core.Never, nil
	if m.phase == exited {
		return nil
	}
	if m.round.began == 0 {
		m.round.began = now
	}
	m.record(ev)
	for {
		before := m.phase
		if m.advance(); m.phase == before {
			return m.out
		}
	}
}

// record notes what an event says.
func (m *Machine) record(ev Event) {
	switch ev := ev.(type) {
	case Queued:
		m.lease.queued = true
	case Forwarded:
		m.opt.Remote = true
	case Granted:
		m.granted(ev)
	case Renewed:
		m.renewed(ev)
	case Lost:
		m.lost(ev.Fault)
	case Released:
		if ev.Unanswered && m.phase == releasing && m.outcome.exit.Cause == Conflict {
			m.outcome.exit = Exit{Cause: Failed, Fault: noAnswer()} // the lock may have been free
		}
		m.released()
	case Exited:
		m.processExited(ev)
	case Link:
		m.linkChecked(ev.Problem)
	case Probed:
		m.probed(ev.Conflict)
	case AddressSet:
		m.addressSet(ev)
	case Preferred:
		m.preferredWaits()
	case Stop:
		if m.quit = true; !m.procs[Command].running {
			m.end(outcome{exit: Exit{Cause: Stopped}, reason: "hb lock was stopped"})
		}
	case Suspended:
		m.suspend()
	case Resumed:
		m.resume()
	}
}

// advance does what is due in the current phase.
func (m *Machine) advance() {
	m.watchLease()
	m.watchLink()
	m.runChecks()
	m.reportUnfit()
	switch m.phase {
	case idle:
		m.ask()
		m.watchWait()
	case waiting:
		if m.mayStart() {
			m.phase = holding
			m.prefer.lookAt = m.now
		}
		m.watchWait()
	case holding:
		m.work()
	case stopping:
		m.stop()
	case exiting:
		m.exit()
	}
	for role := range Roles {
		if at := m.procs[role].killAt; at != 0 && m.due(at) {
			m.kill(role)
		}
	}
	if p := &m.procs[Standby]; p.warnAt != 0 && p.warnAt < p.killAt && m.due(p.warnAt) {
		p.warnAt = 0
		m.put(Note{Warn: true, Text: "the wait of -w is over, but " + m.opt.Standby + " has not ended yet; --standby-timeout limits how long it may take"})
	}
}

// ask starts the standby, and asks for the lock once this machine is fit.
func (m *Machine) ask() {
	if !m.due(m.round.askAt) || m.procs[Standby].ending {
		return
	}
	if m.opt.Standby != "" && m.opt.Wait && !m.procs[Standby].running {
		m.start(Standby)
	}
	if m.linkUp() && (!m.checksMachine() || m.check.passes) {
		m.phase, m.ready = waiting, checker{}
		m.lease = lease{open: true, asked: m.now, renewedAt: m.now}
		m.put(Acquire{})
	}
}

// watchWait applies the limits on the wait for the lock.
func (m *Machine) watchWait() {
	over := func(d time.Duration) bool { return m.phase <= waiting && d > 0 && m.due(m.round.began.Add(d)) }
	switch {
	case over(m.opt.WaitLimit) && (m.phase == idle || m.lease.queued):
		m.end(outcome{exit: Exit{Cause: Conflict}})
	case m.phase == waiting && m.due(m.bounded(core.Never)):
		m.lease.open = false // a release would wait for the same node; the session ends with its stream
		m.end(outcome{exit: Exit{Cause: Failed, Fault: noAnswer()}})
	case over(m.opt.Timeout) && m.opt.Address != "":
		m.fail("gave up after %v: %s was not taken: %s", core.FormatDuration(m.opt.Timeout), m.opt.Address, m.waitCause())
	case over(m.opt.Timeout):
		m.fail("gave up after %v: %s was not run: %s", core.FormatDuration(m.opt.Timeout), m.opt.Command, m.waitCause())
	case m.phase == waiting && !m.opt.Wait && m.due(m.lease.asked.Add(max(AnswerLimit, m.scaled(AnswerLimit), m.opt.Timeout))):
		m.end(outcome{exit: Exit{Cause: Failed, Fault: noAnswer()}})
	case m.phase == waiting && m.opt.Wait && !m.round.impatient && over(m.opt.Patience):
		m.round.impatient = true
		m.put(Impatient{})
	}
}

// bounded caps the deadline at to Overtime after the wait limit, if there is one.
func (m *Machine) bounded(at core.Instant) core.Instant {
	if m.opt.WaitLimit == 0 {
		return at
	}
	return min(at, m.round.began.Add(m.opt.WaitLimit+Overtime))
}

func noAnswer() *core.Fault {
	return core.Faultf(core.CodeTaskLost, "no answer whether the lock is free: the node hangs, or the cluster has no leader").
		WithHint("hb doctor says which")
}

// work ends the standby, takes the addresses and starts the command, in this order.
func (m *Machine) work() {
	if !m.round.worked {
		m.armWatchdog() // a holder that is stopped from now on must not keep the lock
	}
	if m.procs[Standby].running {
		m.terminate(Standby)
		return
	}
	if m.opt.Address != "" && !m.keepAddress() {
		return
	}
	if !m.round.worked {
		m.round.worked = true
		if m.opt.Command != "" {
			m.start(Command)
			m.unfit.started = m.now
			m.check = checker{at: m.now.Add(m.opt.Checks.Every), graceUntil: m.now.Add(startsWithin)}
			m.runChecks()
		}
		m.tenureBegan()
	}
	m.watchPreferred()
}

// stop ends the work, and then releases the lock. The addresses stay while the
// command shuts down: a replica may need them to fetch the last changes.
func (m *Machine) stop() {
	if m.procs[Command].running {
		m.terminate(Command)
		if m.address.state == addressUp && !m.lease.expired {
			m.renewAddress()
		} else {
			m.removeAddress()
		}
		return
	}
	m.removeAddress()
	if m.lease.armed != 0 {
		m.put(Deadline{})
	}
	open := m.lease.open
	m.phase, m.lease = releasing, lease{}
	if open {
		m.reportExit()
		m.put(Release{Reason: m.outcome.reason})
	} else {
		m.released()
	}
}

// released begins the next round, or the exit.
func (m *Machine) released() {
	switch {
	case m.phase != releasing:
	case m.quit || !m.outcome.retry:
		m.phase = exiting
	default:
		if m.round.worked {
			m.round = round{began: m.now}
		}
		m.phase, m.round.askAt = idle, m.now.Add(retryAfter)
	}
}

// exit ends the remaining processes, and then the holder.
func (m *Machine) exit() {
	m.terminate(Standby)
	for _, p := range m.procs {
		if p.running {
			return
		}
	}
	m.phase = exited
	m.put(m.outcome.exit)
}

// end begins to end the session. Of several outcomes the first counts, unless it
// would have the holder ask again and a later one would not.
func (m *Machine) end(o outcome) {
	switch {
	case m.phase < stopping:
		m.phase, m.outcome = stopping, o
		if o.retry {
			m.put(Note{Text: o.exit.Fault.Message, Warn: true, Expired: o.exit.Expired})
		}
	case m.outcome.retry && !o.retry:
		m.outcome.exit, m.outcome.retry = o.exit, false
	}
}

// fail ends the holder with a fault.
func (m *Machine) fail(format string, args ...any) {
	f := core.Faultf(core.CodeTaskLost, format, args...)
	m.end(outcome{exit: Exit{Cause: Failed, Fault: f}, reason: f.Message})
}

// giveUp ends the session for a reason. A service asks again, and so does a
// client that waits and has not begun its work.
func (m *Machine) giveUp(reason string) {
	text := reason
	switch {
	case m.round.worked && m.opt.Address != "":
		text = m.opt.Address + " was given up: " + reason
	case m.round.worked:
		text = reason + "; " + m.opt.Command + " was ended"
	}
	expired := m.round.worked && m.left() <= m.scaled(termBefore)
	m.end(outcome{
		exit:   Exit{Cause: Failed, Fault: core.Faultf(core.CodeTaskLost, "%s", text), Expired: expired},
		reason: reason,
		retry:  !m.quit && (m.opt.Service || m.opt.Wait && !m.round.worked),
	})
}

func (m *Machine) processExited(ev Exited) {
	p := m.procs[ev.Role]
	m.procs[ev.Role] = process{}
	switch {
	case !p.running:
	case ev.Role == Check || ev.Role == Ready:
		m.checked(ev, p.ending)
	case ev.Role == Standby && !p.ending:
		m.fail("%s has ended before this machine had the lock", m.opt.Standby)
	case ev.Role == Command && m.phase == holding && ev.Failure != "" && !m.lease.suspended && m.left() <= m.scaled(killBefore):
		m.giveUp(notRenewed) // the watchdog came first
	case ev.Role == Command && m.phase == holding:
		reason := m.opt.Command + " has ended"
		if m.quit {
			reason = "hb lock was stopped"
		} else if ev.Failure != "" {
			reason += ": " + ev.Failure
		}
		m.noteExit(ev)
		m.end(outcome{exit: Exit{Cause: Finished}, reason: reason})
	}
}

func (m *Machine) start(role Role) {
	m.procs[role] = process{running: true}
	start := Start{Role: role, Fence: m.lease.fence}
	if role == Command && m.opt.WholeTree {
		start.DaemonsUntil = m.now.Add(startsWithin)
	}
	m.put(start)
}

// terminate asks a running process to end, once.
func (m *Machine) terminate(role Role) {
	if p := &m.procs[role]; p.running && !p.ending {
		p.ending, p.killAt = true, m.now.Add(stopWithin)
		if role == Standby && m.opt.StandbyTimeout > 0 {
			p.killAt = m.now.Add(m.opt.StandbyTimeout)
		} else if role == Standby {
			p.warnAt = max(m.bounded(p.killAt), m.now.Add(Overtime))
		}
		m.put(Terminate{Role: role})
	}
}

// kill kills a running process, once.
func (m *Machine) kill(role Role) {
	if p := &m.procs[role]; p.running && (!p.ending || p.killAt != 0) {
		p.ending, p.killAt = true, 0
		m.put(Kill{Role: role})
	}
}

// due reports whether an instant has come, and otherwise asks for a Tick then.
func (m *Machine) due(at core.Instant) bool {
	if m.now < at {
		m.next = core.Earlier(m.next, at)
	}
	return m.now >= at
}

// every reports whether *at has come, and then moves it on by an interval.
func (m *Machine) every(at *core.Instant, interval time.Duration) bool {
	if !m.due(*at) {
		return false
	}
	*at = m.now.Add(interval)
	m.due(*at)
	return true
}

func (m *Machine) put(f Effect) { m.out = append(m.out, f) }

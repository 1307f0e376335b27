package hold

import (
	"cmp"
	"time"

	"hb/core"
)

// Margins before the end of a lease of core.Lease.
const (
	startBefore = 5 * time.Second        // work begins only earlier, so that a renewal can arrive in time
	termBefore  = 2 * time.Second        // the command gets SIGTERM
	killBefore  = 500 * time.Millisecond // the command gets SIGKILL
	lastBefore  = 250 * time.Millisecond // the kernel kills a holder that is stopped
)

const (
	// renewEvery is how often a client renews unasked, and renewGap the least time
	// between two renewals, for a lease of core.Lease.
	renewEvery = core.LeaseEvery
	renewGap   = 100 * time.Millisecond
	// resumeWithin is how long a holder waits for a renewal after it was suspended.
	resumeWithin = 2 * time.Second
)

const notRenewed = "the lease was not renewed in time"

// lease is the state of one session.
type lease struct {
	open      bool
	asked     core.Instant // when Acquire was issued
	renewedAt core.Instant // when Renew or Acquire was issued last
	queued    bool         // the node has said that the lock is not free
	stale     bool         // the node has news that a Renew would fetch
	fence     core.Fence   // 0: the lock was not granted yet
	grantedAt core.Instant // when that became known
	until     core.Instant
	armed     core.Instant // the end of the lease that the watchdog knows; 0: none
	lost      bool         // the node has ended the session
	expired   bool         // the command was killed, and later renewals do not count

	suspended bool
	resumeBy  core.Instant // 0: not resumed yet
}

func (m *Machine) scaled(d time.Duration) time.Duration { return core.Scaled(d, m.opt.Lease) }

func (m *Machine) left() time.Duration { return m.lease.until.Sub(m.now) }

func (m *Machine) granted(ev Granted) {
	l := &m.lease
	l.stale = l.stale || ev.Confirm || ev.Until == 0 && (m.now.Sub(l.asked) > m.scaled(renewGap) || m.round.worked)
	if ev.Confirm && m.phase == waiting {
		if !m.opt.StartUnconfirmed {
			l.renewedAt = 0 // the work begins with the answer
			return
		}
		if ev.Until != 0 {
			l.renewedAt = m.now // brief work ends before that is needed
		}
	}
	m.renewed(Renewed{Sent: l.asked, Fence: ev.Fence, Left: max(ev.Left, ev.Until.Sub(l.asked)), Yield: ev.Yield})
}

func (m *Machine) renewed(ev Renewed) {
	m.extend(ev.Fence, ev.Sent.Add(ev.Left))
	if ev.Yield != "" && m.phase == holding {
		m.giveUp(ev.Yield)
	}
}

// extend takes note that the lock is held until an instant of the holder's clock.
func (m *Machine) extend(fence core.Fence, until core.Instant) {
	l := &m.lease
	switch {
	case !l.open || l.lost || l.expired:
	case m.phase != waiting && fence != l.fence: // the session had ended, and the node began it anew
		m.lost(core.Faultf(core.CodeTaskLost, "the lock was lost while the node was away"))
	default:
		l.fence, l.until, l.grantedAt = fence, max(l.until, until), cmp.Or(l.grantedAt, m.now)
	}
}

// mayStart reports whether enough of the lease is left to start work. If a slow link keeps it
// below startBefore for a whole lease, termBefore suffices, so that the holder does not wait
// forever.
func (m *Machine) mayStart() bool {
	need := startBefore
	if m.now.Sub(m.lease.grantedAt) >= m.scaled(core.Lease) {
		need = termBefore
	}
	return m.lease.fence != 0 && m.left() > m.scaled(need)
}

func (m *Machine) lost(f *core.Fault) {
	if !m.lease.open {
		return
	}
	m.lease.lost = true
	passing := m.opt.Service && (f.Code == core.CodeBusy || f.Code == core.CodeNoQuorum)
	switch {
	case m.phase != waiting, m.opt.Wait && (f.Code == core.CodeTaskLost || passing):
		m.giveUp(f.Message)
	case f.Code == core.CodeNo:
		m.lease.open = m.lease.fence != 0 // a refused session needs no release
		m.end(outcome{exit: Exit{Cause: Conflict}})
	case f.Code == core.CodeUsage:
		m.lease.open = false
		m.end(outcome{exit: Exit{Cause: Failed, Fault: f}})
	default:
		m.lease.open = m.lease.fence != 0 // the node ends what it has of the session
		m.end(outcome{exit: Exit{Cause: Failed, Fault: core.Faultf(core.CodeTaskLost, "%s", f.Message).WithHint("%s", f.Hint)}})
	}
}

// watchLease renews the lease, and ends the work before the lease ends.
func (m *Machine) watchLease() {
	l := &m.lease
	if !l.open || l.expired {
		return
	}
	m.renew()
	if m.phase == waiting || l.suspended && !m.mayContinue() {
		return
	}
	if m.phase == holding && m.due(l.until.Add(-m.scaled(termBefore))) {
		m.giveUp(notRenewed)
	}
	switch {
	case l.armed == 0:
	case m.due(l.until.Add(-m.scaled(killBefore))):
		l.expired = true
		m.kill(Command)
		m.put(Deadline{Kill: m.now}) // the holder is not stopped, and waits for the end
	case l.armed != l.until:
		m.armWatchdog()
	}
}

// renew issues Renew when the node has news, or must hear from the client.
func (m *Machine) renew() {
	l := &m.lease
	interval := renewEvery
	switch {
	case l.lost:
		return
	case l.stale:
		interval = renewGap
	case !m.opt.Remote && (m.opt.Checks.Ready == "" || m.phase != waiting):
		return
	}
	if m.due(l.renewedAt.Add(m.scaled(interval))) {
		l.renewedAt, l.stale = m.now, false
		m.put(Renew{Sent: m.now, Ready: m.phase == waiting && m.ready.passes})
		m.renew() // schedules the next
	}
}

func (m *Machine) armWatchdog() {
	l := &m.lease
	if l.armed != l.until {
		l.armed = l.until
		m.put(Deadline{Kill: l.until.Add(-m.scaled(killBefore)), Last: l.until.Add(-m.scaled(lastBefore))})
	}
}

// suspend follows the command into a stop by the terminal. The node keeps the lock
// of a local client meanwhile.
func (m *Machine) suspend() {
	if m.phase == holding && m.procs[Command].running {
		m.lease.suspended, m.lease.resumeBy = true, 0
		m.put(Deadline{Kill: m.lease.until.Add(-m.scaled(killBefore))})
		m.put(Suspend{})
	}
}

func (m *Machine) resume() {
	if l := &m.lease; l.suspended && l.resumeBy == 0 {
		l.resumeBy, l.stale = m.now.Add(resumeWithin), true
	}
}

// mayContinue reports whether a suspension is over: the lease is known to be
// valid, and the command continues, or there is no hope of that.
func (m *Machine) mayContinue() bool {
	l := &m.lease
	switch {
	case l.resumeBy == 0:
		return false
	case m.left() > m.scaled(termBefore):
		l.armed = 0
		m.armWatchdog()
		m.put(Continue{})
	case !l.lost && !m.due(l.resumeBy):
		return false
	}
	l.suspended = false
	return true
}

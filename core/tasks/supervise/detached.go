package supervise

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// A detached attempt, one of hb exec, does not depend on a daemon: its command may stop, upgrade or remove
// hb. Only its time limit, a Terminate or the end of the machine ends it.

// keepResultFor is how long the runner process of a stopped node keeps the result of such an attempt.
const keepResultFor = core.ExecOpenFor

func (a *attempt) runsDetached() bool { return a.detached && a.result == nil }

// quitOrStay obeys the daemon's order to quit. With detached attempts, the process stays for the next daemon.
func (m *Machine) quitOrStay(now core.Instant) {
	if !slices.ContainsFunc(m.attempts, func(a *attempt) bool { return a.detached }) {
		m.quit(now)
		return
	}
	m.stay(now)
	m.answer(&wire.FromRunner_Stays{Stays: true})
}

// stay ends all attempts but the detached ones.
func (m *Machine) stay(now core.Instant) {
	m.staying = true
	m.recallAll()
	for _, a := range m.attempts {
		if !a.detached {
			m.kill(now, a, byStop)
		}
	}
}

// stayFor returns for how long after its daemon has gone a process stays for detached attempts.
func (m *Machine) stayFor() time.Duration {
	if slices.ContainsFunc(m.attempts, (*attempt).runsDetached) {
		return Forever
	}
	return min(m.opt.Linger, keepResultFor)
}

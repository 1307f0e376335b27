package runner

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file is the one attempt that is meant to end this machine's boot (wire.Turns.reboot).
// Its process is killed on the way down, and this node with it; what tells how it went is
// that the machine is there again under another boot ID. So the intent notes the ID before,
// and until there is another one the end of the process is no end of the attempt.

// rebootWithin is how long after the end of its command the machine may still be there.
const rebootWithin = 5 * time.Minute

func (a *attempt) reboots() bool { return a.spec.GetTurns().GetReboot() }

// awaitsReboot reports whether the process of an attempt has ended as one does whose machine
// goes down: by itself, or by the signal with which an orderly shutdown ends everything. The
// attempt then goes on until that has happened, or does not.
func (m *Machine) awaitsReboot(now core.Instant, a *attempt, r *wire.Result) bool {
	if !a.reboots() || a.boot != m.opt.Boot || a.cause == byKill || r.Error != "" || r.TimedOut || r.Exit != 0 && r.Signal == 0 {
		return false
	}
	m.move(a, running)
	a.again = now.Add(rebootWithin)
	m.reportsDue = core.Earlier(m.reportsDue, a.again)
	return true
}

// reportOrGiveUp does what is due of an attempt.
func (m *Machine) reportOrGiveUp(now core.Instant, a *attempt) {
	if a.isReported() {
		m.report(now, a)
		return
	}
	if a.phase == sending {
		m.abortSending(now, a)
		return
	}
	m.end(now, a, &wire.Result{Exit: 1, Error: "the machine has not gone down for " + core.FormatDuration(rebootWithin)})
}

// rebooted is how an attempt ended of which nothing is left.
func (m *Machine) rebooted(a *attempt) *wire.Result {
	if a.reboots() && a.boot != "" && a.boot != m.opt.Boot {
		return &wire.Result{}
	}
	return &wire.Result{Lost: true}
}

package hold

import (
	"time"

	"hb/core"
)

// unfitEvery is how often a service repeats that this machine cannot run it.
const unfitEvery = 2 * time.Second

// unfitness is the state of those reports.
type unfitness struct {
	reportAt core.Instant
	// commandFails is set if the command's check fails from the start, or has made the holder give the
	// lock up. It stays set until that check passes.
	commandFails bool
	started      core.Instant // the command
	exitedEarly  bool
}

// reportUnfit tells the node while this machine wants to run a service, but cannot. The cluster would
// otherwise not know that a lock without a holder is wanted.
func (m *Machine) reportUnfit() {
	if !m.opt.Service || m.opt.Leader || m.quit {
		return
	}
	failing := "the check " + m.opt.Checks.Health + " fails"
	var report Unfit
	switch {
	case m.phase == idle && m.address.problem != "":
		report.Reason = m.address.problem
	case m.phase == idle && m.checksMachine() && m.check.failures > 0:
		report.Reason = failing
	case m.phase < exiting && m.unfit.commandFails:
		report = Unfit{Reason: failing, Tries: true}
	default:
		return
	}
	if m.every(&m.unfit.reportAt, unfitEvery) {
		m.put(report)
	}
}

// daemonizesWithin is how soon even an exit with code 0 is a failed start of a service.
const daemonizesWithin = 5 * time.Second

// noteExit records whether a service's command has exited by itself soon after its start.
func (m *Machine) noteExit(ev Exited) {
	limit := startsWithin
	if ev.Failure == "" {
		if !m.opt.Daemon {
			return
		}
		limit = daemonizesWithin
	}
	isService := m.opt.Service && !m.opt.Leader
	m.unfit.exitedEarly = isService && !m.quit && m.now.Sub(m.unfit.started) < limit
}

// reportExit tells the node of such an exit.
func (m *Machine) reportExit() {
	if m.unfit.exitedEarly {
		m.put(Unfit{Reason: m.outcome.reason, Exited: true})
	}
}

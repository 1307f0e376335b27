package hold

import "time"

// Status describes what the holder does, for a service manager. It reports started once the
// holder works, or knows why it must wait.
func (m *Machine) Status() (text string, started bool) {
	switch {
	case m.phase <= waiting:
		cause := m.waitCause()
		return "waiting: " + cause, cause != unanswered
	case m.phase > holding:
		return "releasing the lock", false
	case !m.round.worked:
		return "taking over", false
	}
	return "holding the lock", true
}

const unanswered = "no answer yet; the node may be down, or the cluster has no leader"

// waitCause returns why the holder does not have the lock.
func (m *Machine) waitCause() string {
	switch {
	case m.address.problem != "":
		return m.address.problem
	case m.checksMachine() && m.check.failures > 0:
		return "the check " + m.opt.Checks.Health + " fails"
	case !m.lease.queued && m.opt.Leader && m.now.Sub(m.round.began) >= time.Second: // only a leader answers
		return "this node does not lead"
	case !m.lease.queued:
		return unanswered
	case m.opt.Checks.Ready != "" && !m.ready.passes:
		return "this machine is not ready to take over"
	}
	return "the lock is not free"
}

package runner

import (
	"slices"
	"time"

	"hb/core"
)

// An attempt of hb exec differs from others in three ways:
//
//   - It waits for no disk. It still starts at most once, because its grant is for one run of the node.
//     A later run never starts it, and asks the runner process what has become of it.
//   - It needs a permit from the leader, which it asks for like a lease (see core/tasks/dispatch/grants).
//   - Neither the loss of its grant nor a stop of the node ends it.

// execStopWait is how long a stopping node waits for such attempts. That is enough to report the result
// of a command like systemctl reboot, which returns as the stop begins.
const execStopWait = 2 * time.Second

func (a *attempt) isExec() bool { return a.spec.GetExec() }

// startBy returns when the permit of an attempt expires.
func (a *attempt) startBy() core.Instant { return a.lease.Add(core.ExecPermit - core.Lease) }

// lacksPermit reports whether an attempt needs a permit, and has no valid one.
func (a *attempt) lacksPermit(now core.Instant) bool {
	return a.isExec() && (a.lease == 0 || now >= a.startBy())
}

// giveBackLateExecs gives back the attempts that have had their files for core.ExecStartWithin, and still lack a permit.
// The leader cannot tell them from those whose download has taken so long.
func (m *Machine) giveBackLateExecs(now core.Instant) {
	for _, a := range slices.Clone(m.live) {
		isLate := a.fetched != 0 && now.Sub(a.fetched) >= core.ExecStartWithin
		if isLate && a.needsLease() && a.lacksPermit(now) {
			m.withdraw(a, "it got no permit from a leader")
		}
	}
}

// outlasts reports whether an attempt goes on despite this cause to end it.
func (a *attempt) outlasts(why cause) bool {
	return a.isExec() && why != byKill && a.phase >= starting && a.phase <= adopting
}

// leaveExecs ends the wait of a stopping node for the attempts that outlast it, when that is due.
func (m *Machine) leaveExecs(now core.Instant) {
	if now >= m.leaveExecsAt {
		m.leaveExecsAt, m.leftExecs = core.Never, true
	}
}

package dispatch

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/grants"
)

// This file passes what runners say and ask to package grants.

func (m *Machine) held(now core.Instant, ev Held) {
	h := m.fleet.Host(ev.Node)
	m.takeInGrants(now, h)
	if h != nil && ev.Instance >= h.Instance {
		m.grants.Reported(now, h, grants.Report(ev))
	}
}

func (m *Machine) refused(now core.Instant, ev Refused) {
	m.takeInGrants(now, m.fleet.Host(ev.Node))
	g := m.grants.Find(ev.Task, ev.Fence, ev.Node)
	if g == nil {
		return
	}
	m.gates.NoteAbsence(now, ev.Node, ev.Fence, ev.Awaits)
	if ev.NoRoom {
		m.chooser.NoteNoRoom(now, g.Run)
	}
	m.grants.Refused(now, g, ev.Reason, ev.NoRoom)
}

// Renew reports whether a runner may let an attempt with a lease run on, and counts the lease from now.
// For hb exec, it reports whether the command may start. The node must be known to have led at some
// moment since the runner asked.
func (m *Machine) Renew(now core.Instant, node core.NodeID, f core.Fence) bool {
	l := m.opt.Ledger()
	t, open := l.OpenGrant(f)
	if !m.leading || !open || core.NodeID(ledger.OpenAttempt(t).Node) != node {
		return false
	}
	if l.Locks().OldLeasesMayLast() && !t.Spec.Exec {
		return false
	}
	if m.grants.Of(core.TaskID(t.Id)) == nil && m.backlog.unread[m.fleet.Host(node)] {
		// Its lease will count from the later moment at which it is taken in. A permit has to wait for that.
		return !t.Spec.Exec
	}
	return m.grants.Renew(now, t, f)
}

// MustFollowKill reports whether the lease of a grant could start an attempt that a Kill may be on its way to.
func (m *Machine) MustFollowKill(f core.Fence) bool { return m.grants.MustFollowKill(f) }

// Runs reports whether a task's open attempt runs, as its runner has last said. It also returns the
// attempt's fence, and its start in Unix nanoseconds, or 0 if that is unknown.
func (m *Machine) Runs(id core.TaskID) (f core.Fence, since int64, ok bool) {
	g := m.grants.Of(id)
	if g == nil {
		return 0, 0, false
	}
	since, ok = g.Running()
	if !ok {
		return 0, 0, false
	}
	return g.Fence, since, true
}

// moveLateLines asks back the lines that have waited for their files for longer than an idle host needs for a whole line.
func (m *Machine) moveLateLines(now core.Instant) {
	if !m.chooser.KnowsLinks() {
		return
	}
	defer m.fleet.ForgetEstimates()
	idle := map[core.TaskID][]*fleet.Host{} // by list
	for _, h := range m.fleet.Hosts() {
		for _, run := range h.Runs {
			g := m.grants.Of(run.Task)
			if !g.Preparing() || g.Cancelled() {
				continue
			}
			list := run.Payload.List
			if _, known := idle[list]; !known {
				idle[list] = m.chooser.FastestIdle(list)
			}
			to := m.chooser.Destination(now, run, g.Moved(), idle[list])
			if to == nil {
				continue
			}
			if !g.Moved() {
				m.chooser.NoteMove(run, to)
			}
			m.grants.Move(g)
			// A host gets one line in each round, because it may have room for no more.
			idle[list] = slices.DeleteFunc(idle[list], func(h *fleet.Host) bool { return h == to })
		}
	}
}

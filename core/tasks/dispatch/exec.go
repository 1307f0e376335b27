package dispatch

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file places the elements of hb exec, and has their two rules about time.
//
// An element starts soon after its turn, or never. A grant alone cannot promise that, since it may wait
// in a socket through an outage. So the runner asks for a permit, as it would for a lease, and starts
// the command within core.ExecPermit of its own question. If no leader has given a permit when the time
// is up, the command has not started, however silent its machine is.
//
// Once it may have started, its grant stays open for core.ExecOpenFor of an outage.

const (
	// ownStartDelay is how long the leader's own element waits for the others to get their permits. The
	// command may well cut the leader off.
	ownStartDelay = time.Second
	// restartPoll is how often an element checks whether the log has its machine's restart.
	restartPoll = 100 * time.Millisecond
)

// fillExec assigns or ends each element of hb exec whose turn it is. It ignores slots, drains and health.
func (m *Machine) fillExec(now core.Instant) {
	lanes := m.lanesOf(func(w waiting) bool { return w.spec.Exec })
	slices.SortStableFunc(lanes, func(a, b *lane) int { return cmp.Compare(a.tasks.first().n, b.tasks.first().n) })
	for _, l := range lanes {
		if !m.open(now, l) {
			continue
		}
		t, _ := m.opt.Ledger().Task(l.tasks.first().id)
		h := m.byID[core.NodeID(t.Target)]
		switch {
		case h == nil || now >= m.startDeadline(now, t):
			m.leaveOut(now, l, cmp.Or(t.Reason, "the cluster was too slow")+", so the command did not start in time")
		case ledger.Outdated(t.Spec, h.row.Row) != "":
			m.leaveOut(now, l, "too old for hb exec")
		case h.state != directory.Up || m.restarted(h.id) || m.opt.Ledger().Paused():
			m.postpone(l, now.Add(restartPoll))
		default:
			m.grantReserve(now, l, h, "hb exec needs no slot")
		}
	}
}

// startDeadline returns until when an element may get its permit. It follows from the log, so a change
// of leader does not extend it.
func (m *Machine) startDeadline(now core.Instant, t *wire.Task) core.Instant {
	turn := t.SubmittedNanos
	if t.Spec.Parallel > 0 {
		for _, other := range m.opt.Ledger().Elements(core.TaskID(t.Parent)) {
			if len(other.Attempts) > 0 { // only such an end frees a place
				turn = max(turn, other.EndedNanos)
			}
		}
		if len(t.Attempts) > 0 {
			turn = t.Attempts[0].GrantedNanos
		}
	}
	waited := time.Duration(m.opt.Wall() - turn).Abs() // a clock that is set back must not extend it either
	return now.Add(core.ExecStartWithin - waited)
}

// permit reports whether the command of a grant may start now, and records that.
func (m *Machine) permit(now core.Instant, g *grant) bool {
	if now >= g.startBy || g.cancelled {
		return false
	}
	g.permitted = true
	self := m.byID[m.opt.Self]
	if self == nil {
		return true
	}
	for _, own := range self.runs {
		if own.parent == g.parent && own.sent == 0 && !m.startsLast(now, own) {
			m.wakeAt(own, now)
		}
	}
	return true
}

// startsLast reports whether a grant is the leader's own, and still waits as ownStartDelay describes.
func (m *Machine) startsLast(now core.Instant, g *grant) bool {
	if !g.spec.Exec || g.node != m.opt.Self || g.permitted || now >= g.given.Add(ownStartDelay) {
		return false
	}
	for _, other := range m.grants { // in any order
		if other.parent == g.parent && other != g && !other.permitted {
			return true
		}
	}
	return m.flying[g.parent] > 0
}

// checkExecStart is checkStart for hb exec.
func (m *Machine) checkExecStart(now core.Instant, h *host, g *grant) {
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	switch {
	case !open || g.started || now < g.startBy:
	case !g.permitted && g.held && fetches(g.spec):
		m.takeBack(now, g, "its script or input did not arrive, or found no room on its disk", true)
	case !g.permitted && g.held:
		m.takeBack(now, g, "its node was not ready", true)
	case !g.permitted:
		m.takeBack(now, g, "it did not answer", true)
	default:
		m.put(Kill{h.id, &wire.Kill{Task: t.Id, Fence: uint64(g.fence), Unstarted: true, Instance: ledger.OpenAttempt(t).Instance, Exec: true}})
		// Silence is no evidence, because the command may have cut its machine off.
		overdue := max(g.startBy, h.arrived.Add(core.ExecStartWithin)).Add(core.ExecPermit + startSlacks*m.opt.Overload.Slack())
		if !g.held || g.reported < overdue {
			return
		}
		// One report is no evidence either: a node that thaws sends it before it reads its runner's news.
		g.stuck = cmp.Or(g.stuck, g.reported)
		if g.reported.Sub(g.stuck) >= startEvery/2 {
			m.abandon(now, g, "the runner process on "+h.name+" does not answer; if the command has not started, it never will")
		}
	}
}

// downUntil returns when a machine that is down will have been so for d. A new leader first gives it
// time to report.
func (m *Machine) downUntil(now core.Instant, h *host, d time.Duration) core.Instant {
	down := max(time.Duration(m.opt.Wall()-h.row.SinceNanos), now.Sub(max(m.led, h.gone)))
	end := now.Add(d - down)
	return max(end, m.renewedAt(end).Add(returnGrace))
}

// endStalledExecs ends the elements that wait for their turn while silent machines hold all places of
// --parallel. Their client gives up, so they would otherwise start unasked when a machine returns.
func (m *Machine) endStalledExecs(now core.Instant) {
	lanes := m.lanesOf(func(w waiting) bool { return w.spec.Exec && w.spec.Parallel > 0 })
	if len(lanes) == 0 {
		return
	}
	silent := map[core.TaskID][]string{}
	for _, h := range m.hosts {
		if h.state != directory.Down {
			continue
		}
		for _, g := range h.runs {
			if now >= m.downUntil(now, h, core.ExecPatience) { // checkStarts provides the ticks
				silent[g.parent] = append(silent[g.parent], h.name)
			}
		}
	}
	for _, l := range lanes {
		w := l.tasks.first()
		names := silent[w.parent]
		if len(names) >= ledger.MostAtOnce(w.spec) {
			m.leaveOut(now, l, "not started, because "+names[0]+" fell silent before its turn")
		}
	}
}

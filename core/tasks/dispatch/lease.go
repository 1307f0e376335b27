package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// leased reports whether the attempt of a grant ends when its lease does.
func (g *grant) leased() bool { return g.spec.Leased() && !g.pinned }

// repeatable reports whether the runner treats the attempt of a grant as one that may run again at any time.
func (g *grant) repeatable() bool { return !g.leased() && !g.once }

// leaseEnd is when the attempt of a grant with a key is over even if its member
// cannot be asked. What was renewed before this node led cannot be known, but
// that was before it led. Other grants end at once.
func (m *Machine) leaseEnd(g *grant) core.Instant {
	if !g.leased() {
		return 0
	}
	return max(m.led, g.renewed).Add(core.Lease + core.LeaseGrace)
}

const (
	// restartGrace is how long a member that has said that it will be back keeps
	// its grants, and returnGrace how long one that crashed keeps those that may
	// not run again: its tasks go on without it, and it may soon tell how they
	// ended. stopGrace is how long one that is stopped has to end these, and to
	// tell: longer than runner.StopAfter. Nobody waits for more than that answer.
	restartGrace = 30 * time.Second
	returnGrace  = 10 * time.Second
	stopGrace    = 40 * time.Second
	// renewGraceFor is for how long after a member went down a new leader begins the waits for it anew.
	renewGraceFor = 30 * time.Second

	// pinnedOpenFor is how long a silent member keeps the grants of its pinned runs.
	pinnedOpenFor = core.ExecOpenFor
	// pinnedPoll is how often a pinned grant on a silent member is checked, because many commands can end the wait.
	pinnedPoll = time.Second
)

// goneSince returns from when the waits for a machine that is down count.
func (m *Machine) goneSince(now core.Instant, h *host) core.Instant {
	wentDown := now.Add(-max(0, time.Duration(m.opt.Wall()-h.row.SinceNanos)))
	return max(h.gone, m.renewedAt(wentDown))
}

// renewedAt returns when this leader has begun a wait anew that is about an instant. That is at its
// election, but not so late that frequent elections could make the wait endless.
func (m *Machine) renewedAt(about core.Instant) core.Instant {
	return min(m.led, m.countFrom(about).Add(renewGraceFor))
}

// returnEnd is until when the member of a grant may come back to it. What is
// cancelled needs no answer, except with hb exec, which only an open grant can end.
func (m *Machine) returnEnd(now core.Instant, g *grant) core.Instant {
	h := m.byID[g.node]
	if g.spec.Exec && h != nil && h.state == directory.Down {
		return m.downUntil(now, h, core.ExecOpenFor)
	}
	if h == nil || h.state != directory.Down || g.cancelled {
		return 0
	}
	gone := m.goneSince(now, h)
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	if open && ledger.Reboots(t) {
		return gone.Add(ledger.ReturnWithin(t.Spec))
	}
	switch {
	case ledger.Outages{Of: m.opt.Ledger()}.KeepsGrant(t):
		return min(m.downUntil(now, h, pinnedOpenFor), now.Add(pinnedPoll))
	case h.row.Reason == ledger.Restart:
		return gone.Add(restartGrace)
	case g.once && slices.Contains([]string{ledger.Crash, ledger.Unreachable, ledger.Unsteady}, h.row.Reason):
		return gone.Add(returnGrace)
	case g.once && h.row.Reason == ledger.Shutdown:
		return gone.Add(stopGrace)
	}
	return 0
}

// Renew says whether a runner may let an exclusive attempt run on, and counts
// its lease from now. The node must be known to have led at some moment since
// the runner asked. Once the grant is being taken back there is no way back.
func (m *Machine) Renew(now core.Instant, node core.NodeID, f core.Fence) bool {
	t, open := m.opt.Ledger().OpenGrant(f)
	if !m.leading || !open || m.opt.Ledger().Locks().OldLeasesMayLast() && !t.Spec.Exec || core.NodeID(ledger.OpenAttempt(t).Node) != node {
		return false
	}
	g := m.grants[core.TaskID(t.Id)]
	if h := m.byID[node]; g == nil && h != nil && h.unread {
		// Its lease will count from the later moment at which it is taken in. A permit has to wait for that.
		return !t.Spec.Exec
	}
	if g == nil || g.fence != f || g.taken != 0 || g.abandoned {
		return false
	}
	if g.spec.Exec {
		return m.permit(now, g)
	}
	g.renewed = now
	return true
}

// MustFollowKill reports whether the lease of a grant could start an attempt that a Kill may be on its way to.
func (m *Machine) MustFollowKill(f core.Fence) bool {
	t, open := m.opt.Ledger().OpenGrant(f)
	if !open || t.Spec.Exec {
		return true
	}
	g := m.grants[core.TaskID(t.Id)]
	if g == nil {
		return true
	}
	h := m.byID[g.node]
	return !g.started && (g.recalled || h == nil || g.mustEnd(h))
}

// notTaken lets the lease of a grant be renewed again when the log has refused
// to take it back.
func (m *Machine) notTaken(o *ledger.Outcome) {
	r := o.Command.GetRequeue()
	if r == nil || o.Verdict == nil || len(r.Task) != len(core.TaskID{}) {
		return
	}
	if g := m.grants[core.TaskID(r.Task)]; g != nil && uint64(g.fence) == r.Fence {
		g.taken = 0
	}
}

// blocked says that the tasks of a lane must wait for others that hold their keys, or are
// about to, or for others of the elements of their parent.
func (m *Machine) blocked(spec *wire.Spec, parent core.TaskID) bool {
	if spec.Leased() && m.opt.Ledger().Locks().OldLeasesMayLast() {
		return true
	}
	if parent != (core.TaskID{}) {
		if spec.GetParallel() > 0 && m.opt.Ledger().Running(parent)+m.flying[parent] >= ledger.MostAtOnce(spec) {
			return true
		}
		if m.awaitsEarlierRun(parent) {
			return true
		}
	}
	return m.keyTaken(spec)
}

// awaitsEarlierRun reports whether the elements of a task wait for an earlier run of its schedule.
func (m *Machine) awaitsEarlierRun(parent core.TaskID) bool {
	_, waits := m.opt.Ledger().EarlierRun(parent)
	return waits
}

// keyTaken reports whether a key of a task is held, about to be, or reserved for another.
func (m *Machine) keyTaken(spec *wire.Spec) bool {
	if m.keyReservation(spec) != nil {
		return true
	}
	if key, _ := m.opt.Ledger().Crowded(spec, func(key string) int { return m.sharing[key] }); key != "" {
		return true
	}
	if spec.GetExclusive() == "" {
		return false
	}
	_, held := m.opt.Ledger().Holder(spec.Exclusive)
	_, planned := m.holding[spec.Exclusive]
	return held || planned
}

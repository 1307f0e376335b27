package grants

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/authority"
	"hb/core/tasks/dispatch/fleet"
)

// This file decides how long a machine that is down keeps its grants. Its tasks go on without its daemon,
// and it may soon tell how they have ended.

const (
	// RestartGrace is how long a machine that has said that it will be back keeps its grants.
	RestartGrace = 30 * time.Second
	// ReturnGrace is how long a machine that has crashed keeps the grants of tasks that may not run again.
	ReturnGrace = 10 * time.Second
	// StopGrace is how long a machine that is stopped has to end such tasks, and to report that. It is
	// longer than runner.StopAfter.
	StopGrace = 40 * time.Second
	// renewGraceFor is for how long after a machine went down a new leader begins the waits for it anew.
	renewGraceFor = 30 * time.Second

	// pinnedOpenFor is how long a silent member keeps the grants of its pinned runs.
	pinnedOpenFor = core.ExecOpenFor
	// pinnedPoll is how often a pinned grant on a silent member is checked, because many commands can end the wait.
	pinnedPoll = time.Second
)

// takeFromAbsent takes a grant back from a machine that is not up, as soon as it may.
func (tr *Tracker) takeFromAbsent(now core.Instant, g *Grant) {
	h := g.Host
	g.exec.filesTime = 0
	var why string
	switch {
	case h == nil:
		why = "its member is unknown"
	case h.IsDown() && g.Spec.Once && !g.Spec.Exec:
		why = h.Name + " went down" // the record keeps this reason when the machine is back
	default:
		why = h.Name + " is " + h.State
	}
	if !g.lacksPermit() {
		why += fate(g)
	}
	tr.takeBack(now, g, why, g.lacksPermit())
	// An unsteady member is down, but may keep the attempt for ever by renewing its lease.
	renews := h != nil && g.leased() && g.renewed > max(h.Gone, g.Granted)
	if renews && g.mustEnd() {
		tr.sendKill(g)
	}
}

// fate returns the end of a sentence that says what becomes of the process of a grant that is taken from
// a machine that is not up. It returns "" if the task simply runs again, or the process is gone.
func fate(g *Grant) string {
	h := g.Host
	switch {
	case g.Spec.Exec:
		return "; the command may still run there, and hb will not end it"
	case h == nil || !h.IsDown() || h.Row.Reason == ledger.Shutdown:
	case g.Spec.GetTurns().GetReboot():
	case g.Spec.Once && g.leased():
		return "; the end of its lease has ended the command"
	case g.Spec.Once:
		return "; if the command still runs when " + h.Name + " is back, hb ends it"
	}
	return ""
}

// returnEnd returns until when the machine of a grant may come back to it, or 0. A cancelled attempt needs
// no answer, except that of hb exec, which only an open grant can end.
func (tr *Tracker) returnEnd(now core.Instant, g *Grant) core.Instant {
	h := g.Host
	if h == nil || !h.IsDown() {
		return 0
	}
	if g.Spec.Exec {
		return tr.downUntil(now, h, core.ExecOpenFor)
	}
	if g.cancelled {
		return 0
	}
	gone := tr.goneSince(now, h)
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	isSilent := slices.Contains([]string{ledger.Crash, ledger.Unreachable, ledger.Unsteady}, h.Row.Reason)
	switch {
	case open && ledger.Reboots(t):
		return gone.Add(ledger.ReturnWithin(t.Spec))
	case ledger.Outages{Of: tr.opt.Ledger()}.KeepsGrant(t):
		return min(tr.downUntil(now, h, pinnedOpenFor), now.Add(pinnedPoll))
	case h.Row.Reason == ledger.Restart:
		return gone.Add(RestartGrace)
	case g.Spec.Once && isSilent:
		return gone.Add(ReturnGrace)
	case g.Spec.Once && h.Row.Reason == ledger.Shutdown:
		return gone.Add(StopGrace)
	}
	return 0
}

// downAfterEnd returns until when a silent worker keeps a grant because of its token's --down-after,
// or 0. Nothing is gained by waiting for an attempt that has not started, that somebody wants ended,
// or whose lease is over.
func (tr *Tracker) downAfterEnd(now core.Instant, g *Grant) core.Instant {
	h := g.Host
	if h == nil || !h.IsDown() || h.Row.Reason == ledger.Shutdown {
		return 0
	}
	mayRun := g.Started || g.Spec.Once || g.Granted <= tr.fleet.Led // an earlier leader may have heard of its start
	isUnwanted := g.cancelled || h.Row.Evict
	hasOwnWait := g.Spec.Leased() || g.Spec.Exec
	if !mayRun || isUnwanted || hasOwnWait {
		return 0
	}
	patience := tr.opt.Ledger().Authority().DownAfter(h.ID)
	if patience == 0 {
		return 0
	}
	return now.Add(patience - authority.DefaultDownAfter - max(0, tr.downFor(h)))
}

// downFor returns how long a machine has been down, by the cluster's clock.
func (tr *Tracker) downFor(h *fleet.Host) time.Duration {
	return time.Duration(tr.opt.Wall() - h.Row.SinceNanos)
}

// goneSince returns from when the waits for a machine that is down count.
func (tr *Tracker) goneSince(now core.Instant, h *fleet.Host) core.Instant {
	return max(h.Gone, tr.renewedAt(now.Add(-max(0, tr.downFor(h)))))
}

// downUntil returns when a machine that is down will have been so for d. A new leader first gives it
// time to report.
func (tr *Tracker) downUntil(now core.Instant, h *fleet.Host, d time.Duration) core.Instant {
	down := max(tr.downFor(h), now.Sub(max(tr.fleet.Led, h.Gone)))
	end := now.Add(d - down)
	return max(end, tr.renewedAt(end).Add(ReturnGrace))
}

// renewedAt returns when this leader has begun a wait anew that is about an instant. That is at its
// election, but not so late that frequent elections could make the wait endless.
func (tr *Tracker) renewedAt(about core.Instant) core.Instant {
	return min(tr.fleet.Led, tr.opt.CountFrom(about).Add(renewGraceFor))
}

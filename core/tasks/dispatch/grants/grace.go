package grants

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// This file keeps a task's next attempt from starting while the last one may still be writing
// its checkpoint, although its machine is down.

const (
	// StopAfter is the longest grace when a node stops. It equals runner.StopAfter.
	StopAfter = 30 * time.Second
	// GraceMargin allows for a late signal, and for the time that SIGKILL takes.
	GraceMargin = 2 * time.Second
)

// A farewell lists the attempts that a stopping node has. It starts no others.
type farewell struct {
	instance core.Instance
	fences   []core.Fence // sorted
}

// graceEnd returns when the processes of a grant are gone at the latest, if they were in their
// grace period when their machine went down. Otherwise it returns 0. A machine that reports the
// end of the attempt closes the grant earlier.
func (tr *Tracker) graceEnd(now core.Instant, g *Grant) core.Instant {
	h := g.Host
	if h == nil || !h.IsDown() || g.leased() { // an attempt is killed when its lease expires
		return 0
	}
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	if !open {
		return 0
	}
	grace := ledger.GraceOf(t, h.Row.Offer)
	switch {
	case h.Row.Reason == ledger.Shutdown:
		if tr.runnerOf(h).farewell.lacks(ledger.OpenAttempt(t)) {
			return 0
		}
		if grace == 0 || grace > StopAfter || g.Sending { // a hand-over of results may take as long
			grace = StopAfter
		}
	case !g.killed && !reachedLimit(t, g):
		return 0
	case grace == 0:
		grace = ledger.DefaultGrace
	}
	return tr.goneSince(now, h).Add(grace + GraceMargin)
}

// reachedLimit reports whether an attempt may have reached its time limit before its machine went down.
func reachedLimit(t *wire.Task, g *Grant) bool {
	limit := ledger.TimeLimitOn(ledger.StepSpec(t), g.Host.Row.Offer)
	start := max(ledger.OpenAttempt(t).GrantedNanos, g.runningSince)
	return limit > 0 && time.Duration(g.Host.Row.SinceNanos-start) >= limit
}

// lacks reports whether the node has said that it does not have an attempt, and never will.
func (f farewell) lacks(a *wire.Attempt) bool {
	_, has := slices.BinarySearch(f.fences, core.Fence(a.Fence))
	return !has && f.instance == core.Instance(a.Instance)
}

// noteFarewell records the attempts of a stopping node, and takes back the grants that have not
// reached it.
func (tr *Tracker) noteFarewell(now core.Instant, h *fleet.Host, report Report) {
	fences := slices.Concat(report.Fences, report.Ended)
	slices.Sort(fences)
	tr.runnerOf(h).farewell = farewell{report.Instance, fences}
	if h.IsUp() {
		return
	}
	for g := range tr.on(h) {
		tr.repeat(now, g)
	}
}

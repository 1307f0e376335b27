package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file keeps a task's next attempt from starting while the last one may still be writing
// its checkpoint, although its member is down.

const (
	// stopAfter is the longest grace when a node stops. It equals runner.StopAfter.
	stopAfter = 30 * time.Second
	// graceMargin allows for a late signal, and for the time that SIGKILL takes.
	graceMargin = 2 * time.Second
)

// A farewell lists the attempts that a stopping node has. It starts no others.
type farewell struct {
	instance core.Instance
	fences   []core.Fence // sorted
}

// graceEnd returns when the processes of a grant are gone at the latest, if they were in their
// grace period when their member went down. Otherwise it returns 0. A member that reports the
// end of the attempt closes the grant earlier.
func (m *Machine) graceEnd(now core.Instant, g *grant) core.Instant {
	h := m.byID[g.node]
	t, open := m.opt.Ledger().OpenGrant(g.fence)
	if h == nil || h.state != directory.Down || !open || g.leased() { // an attempt is killed when its lease expires
		return 0
	}
	attempt := ledger.OpenAttempt(t)
	grace := ledger.GraceOf(t, h.row.Offer)
	switch {
	case h.row.Reason == ledger.Shutdown:
		if h.farewell.lacks(attempt) {
			return 0
		}
		if grace == 0 || grace > stopAfter || g.sending { // a hand-over of results may take as long
			grace = stopAfter
		}
	case !g.killed && !reachedLimit(t, g, h):
		return 0
	case grace == 0:
		grace = ledger.DefaultGrace
	}
	return m.goneSince(now, h).Add(grace + graceMargin)
}

// reachedLimit reports whether an attempt may have reached its time limit before its member went down.
func reachedLimit(t *wire.Task, g *grant, h *host) bool {
	limit := ledger.TimeLimitOn(ledger.StepSpec(t), h.row.Offer)
	start := max(ledger.OpenAttempt(t).GrantedNanos, g.runsSince)
	return limit > 0 && time.Duration(h.row.SinceNanos-start) >= limit
}

// lacks reports whether the node has said that it does not have an attempt, and never will.
func (f farewell) lacks(a *wire.Attempt) bool {
	_, has := slices.BinarySearch(f.fences, core.Fence(a.Fence))
	return !has && f.instance == core.Instance(a.Instance)
}

// noteFarewell records the attempts of a stopping node, and takes back the grants that have not
// reached it.
func (m *Machine) noteFarewell(now core.Instant, h *host, ev Held) {
	h.farewell = farewell{ev.Instance, slices.Concat(ev.Fences, ev.Ended)}
	slices.Sort(h.farewell.fences)
	if h.state == directory.Up {
		return
	}
	for _, g := range h.runs {
		m.repeat(now, g)
	}
}

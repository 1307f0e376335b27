package grants

import (
	"hb/core"
	"hb/core/wire"
)

// leased reports whether the attempt ends when its lease does.
func (g *Grant) leased() bool { return g.Spec.Leased() && !g.pinned }

// repeatable reports whether the runner treats the attempt as one that may run again at any time.
func (g *Grant) repeatable() bool { return !g.leased() && !g.Spec.Once }

// leaseEnd returns when an attempt with a lease is over even if its machine cannot be asked, and 0 for other
// attempts. What an earlier leader has renewed cannot be known, but it was before this node took the lead.
func (tr *Tracker) leaseEnd(g *Grant) core.Instant {
	if !g.leased() {
		return 0
	}
	return max(tr.fleet.Led, g.renewed).Add(core.Lease + core.LeaseGrace)
}

// Renew renews the lease of a task's open attempt, or permits the start of hb exec. It reports
// false if the attempt must not run on. A grant that is being taken back is never renewed.
func (tr *Tracker) Renew(now core.Instant, t *wire.Task, f core.Fence) bool {
	g := tr.grants[core.TaskID(t.Id)]
	if g == nil || g.Fence != f {
		return false
	}
	if g.requeued != 0 || g.abandoned {
		return false
	}
	if g.Spec.Exec {
		return tr.permit(now, g)
	}
	g.renewed = now
	return true
}

// MustFollowKill reports whether the lease of a grant could start an attempt that a Kill may be on its way to.
func (tr *Tracker) MustFollowKill(f core.Fence) bool {
	t, open := tr.opt.Ledger().OpenGrant(f)
	if !open || t.Spec.Exec {
		return true
	}
	g := tr.grants[core.TaskID(t.Id)]
	if g == nil {
		return true
	}
	return !g.Started && (g.recalled || g.Host == nil || g.mustEnd())
}

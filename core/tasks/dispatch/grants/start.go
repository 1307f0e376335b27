package grants

import (
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// checkEvery is how often open grants are checked for having started.
	checkEvery = time.Second
	// StartLimit is how long a machine with a free slot may take to start an attempt before it is asked
	// to give it back.
	StartLimit = 5 * time.Second
	// AbandonAfter is when a grant that is neither started nor given back is taken anyway.
	AbandonAfter = 10 * time.Second
	// AbandonOnceAfter is the same for a task that may not run again, which then ends as unknown.
	AbandonOnceAfter = 30 * time.Second
	// StartSlacks is how often the slack for overload is added to these three limits.
	StartSlacks = 5
	// maxStartBackoff is the most by which they are multiplied; see startBackoff.
	maxStartBackoff = 6
	// silenceExcuses is for how long after a grant a machine's silence restarts them.
	silenceExcuses = 30 * time.Second
	// MaxRefusals is how many attempts in a row a machine may refuse unasked before it counts as not
	// starting its tasks.
	MaxRefusals = 3
)

// CheckStarts asks back the grants that should have started and have not, and takes them if their
// machine does not answer. It does so once a second, and reports whether it has just done so.
func (tr *Tracker) CheckStarts(now core.Instant) bool {
	if len(tr.grants) == 0 || tr.opt.Finishing == nil {
		tr.nextCheck = core.Never
		return false
	}
	if tr.nextCheck == core.Never {
		tr.nextCheck = now.Add(checkEvery)
	}
	if now < tr.nextCheck {
		return false
	}
	tr.nextCheck = now.Add(checkEvery)
	for _, h := range tr.fleet.Hosts() {
		if !h.IsUp() {
			continue
		}
		for g := range tr.on(h) {
			tr.checkStart(now, g)
		}
	}
	return true
}

func (tr *Tracker) checkStart(now core.Instant, g *Grant) {
	h := g.Host
	if tr.isFinishing(g.Fence) {
		tr.noteStart(g)
	}
	if g.Spec.Exec {
		tr.checkExecStart(now, g)
		return
	}
	g.late = false
	// Files take as long as they take, and a slot may never come free.
	isDue := g.Begun && !(g.held && downloads(g.Spec))
	mayWait := !isDue && h.Impaired == "" && h.Slots() > 0
	if g.Started || tr.awaitsWorker(g) || mayWait {
		g.excused = now
		return
	}
	if h.Suspected && now.Sub(g.Since) < silenceExcuses {
		g.excused = now // the wait counts from its return; if it stays away, it is called down
		return
	}
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	waited := now.Sub(tr.opt.CountFrom(max(g.excused, g.Since, h.Arrived))) - StartSlacks*tr.opt.Overload.Slack()
	if directory.IsWorker(h.Row) {
		waited -= checkEvery // its silence may be noticed one check later
	}
	waited /= startBackoff(t, h)
	if !open || waited < StartLimit {
		return
	}
	if isDue && !g.recalled {
		tr.noteMiss(h)
	}
	g.recalled = true
	g.late = true
	why := h.Name + " did not start it"
	tr.opt.Emit(Kill{h.ID, &wire.Kill{
		Task: t.Id, Fence: uint64(g.Fence), Reason: why, Unstarted: true,
		Instance: ledger.OpenAttempt(t).Instance, Repeatable: g.repeatable(),
	}})
	limit := AbandonAfter
	if g.Spec.Once {
		limit = AbandonOnceAfter
	}
	// A step of a rolling run is for that machine alone, and has its own time limit.
	if waited >= limit && !g.Spec.Drains() {
		tr.abandon(now, g, why+", and did not give it back")
	}
}

// startBackoff returns the factor for the start limits of a task that was taken from this host before.
// If the host's link is merely slow, fixed limits would take the task back for ever.
func startBackoff(t *wire.Task, h *fleet.Host) time.Duration {
	factor := time.Duration(1)
	for _, a := range t.GetAttempts() {
		if core.NodeID(a.Node) == h.ID && a.Outcome != "" && a.Outcome != ledger.Ended {
			factor++
		}
	}
	return min(factor, maxStartBackoff)
}

// awaitsWorker reports whether an earlier leader has made a grant to a worker that has yet to report
// to this one. The attempt has probably been running for long. If the worker stays away, it is
// called down, and loses its grants that way.
func (tr *Tracker) awaitsWorker(g *Grant) bool {
	return directory.IsWorker(g.Host.Row) && g.Granted <= tr.fleet.Led && !g.Host.RunnerReported
}

// downloads reports whether a machine must download something before it starts a task.
func downloads(s *wire.Spec) bool {
	return s.GetFiles() != nil || task.BringsFiles(s) || s.GetItems() != nil
}

// abandon takes a grant from a machine that is up, once its lease is over.
func (tr *Tracker) abandon(now core.Instant, g *Grant, why string) {
	g.abandoned = true
	isProposed := now < g.requeued || g.requeued != 0 && tr.opt.LogLags()
	if isProposed || now < tr.leaseEnd(g) {
		return
	}
	tr.requeue(now, g, &wire.Requeue{Reason: why, Abandoned: true})
}

// noteStart records that an attempt has run on its machine.
func (tr *Tracker) noteStart(g *Grant) {
	if g.Started {
		return
	}
	g.Started = true
	g.abandoned = false
	runner := tr.runnerOf(g.Host)
	runner.refusals = 0
	if g.running {
		tr.opt.Started(g.Run)
	}
	if runner.missed && !g.Spec.Exec { // hb exec starts even where other tasks cannot
		runner.missed = false
		tr.opt.Emit(Start{Node: g.node, OK: true})
	}
}

// noteMiss records that a machine has not started an attempt.
func (tr *Tracker) noteMiss(h *fleet.Host) {
	runner := tr.runnerOf(h)
	runner.missed = true
	runner.refusals = 0
	tr.opt.Emit(Start{Node: h.ID})
}

// countRefusal counts an attempt that its machine has given back although it had a slot, the files, and no order to.
func (tr *Tracker) countRefusal(g *Grant) {
	h := g.Host
	wasAsked := g.recalled || g.cancelled || g.requeued != 0
	takesTasks := h.IsUp() && !h.Row.Drained
	couldStart := g.Begun && takesTasks && !downloads(g.Spec)
	if wasAsked || !couldStart {
		return
	}
	if g.Spec.Exec {
		return // it was granted whatever the state of the machine
	}
	if ledger.Unfit(g.Spec, h.Row.Offer) != "" {
		return // the machine has said why, such as that it lacks the submitter's account
	}
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	if !open || core.Instance(ledger.OpenAttempt(t).Instance) != h.Instance {
		return
	}
	runner := tr.runnerOf(h)
	runner.refusals++
	if runner.refusals >= MaxRefusals {
		tr.noteMiss(h)
	}
}

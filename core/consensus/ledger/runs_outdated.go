package ledger

import (
	"slices"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file decides how a run ends after a change of its schedule has made it outdated. An outdated run gets
// no further attempt, but its earlier failures still count.

// reasonNotRepeated begins the reason of an outdated run whose attempt was interrupted.
const reasonNotRepeated = "interrupted, and not repeated because "

func (r Runs) endsOutdated() bool { return r.Of.features >= core.FeaturesOutdatedRuns }

// mayRepeat reports whether a run can have further attempts that a change of its schedule takes away.
func (r Runs) mayRepeat(run *wire.Task) bool {
	return run.Spec.Retries > 0 || r.endsOutdated() && !run.Spec.Once
}

// wasInterrupted reports whether a queued task or element has run before, and would start over.
func (r Runs) wasInterrupted(t *wire.Task) bool {
	return r.endsOutdated() && !inTurns(t) && r.Of.countsAsRun(t)
}

// takesStartedGrant reports whether a command takes back a grant whose process may have started.
func takesStartedGrant(c *wire.Command) bool {
	return c.GetRequeue() != nil && !c.GetRequeue().Unstarted
}

// isStaleAlert reports whether a run is to send an alert that is no longer true.
func (r Runs) isStaleAlert(run *wire.Task) bool {
	sc, _ := r.Of.Schedule(run.Schedule)
	return incident.IsStale(outboxOf(sc).SentBy(run.Id))
}

// outdatedEnd returns the final status, reason and result of a queued run or element that gets no further attempt.
func (r Runs) outdatedEnd(o *Outcome, t *wire.Task, why string) (status, reason string, result *wire.Result) {
	switch {
	case !r.endsOutdated() || r.isStaleAlert(r.Of.tasks.taskOf(t).task):
	case t.Failures > 0:
		result = lastFailure(t)
		status = Failed
		if result.TimedOut {
			status = TimedOut
		}
		return status, Ending(result) + "; not retried because " + why, result
	case r.wasInterrupted(t) || takesStartedGrant(o.Command):
		return Cancelled, reasonNotRepeated + why, nil
	}
	return Cancelled, cancelledBy(o.By) + ": " + why, nil
}

// lastFailure returns the result of a task's last failed attempt. The result has no output.
func lastFailure(t *wire.Task) *wire.Result {
	for _, a := range slices.Backward(t.Attempts) {
		if a.Outcome == Ended && a.Result != nil {
			return a.Result
		}
	}
	return &wire.Result{Exit: 1, Error: "an earlier attempt has failed"} // a record keeps only its last attempts
}

// reviewRequeued ends the run or element that a command has queued again, if it is outdated.
func (r Runs) reviewRequeued(o *Outcome) {
	closesGrant := o.Command.GetFinish() != nil || o.Command.GetRequeue() != nil
	requeued := closesGrant && o.Verdict == nil && o.Task.GetStatus() == Queued
	if !requeued || !r.endsOutdated() || inTurns(o.Task) {
		return
	}
	e := r.Of.lookup(o.Task.Id)
	run := r.Of.tasks.taskOf(o.Task)
	if r.wasInterrupted(o.Task) || takesStartedGrant(o.Command) || r.isStaleAlert(run.task) {
		r.cancelIfStale(o, e)
	}
	Outages(r).endMoved(o, run)
}

// cancelOrphans cancels the delayed tasks and elements of removed schedules, like cancel. But a run
// that has failed in part, or waits for a retry, ends as failed.
func (r Runs) cancelOrphans(o *Outcome, delayed []*entry) {
	if !r.endsOutdated() {
		r.cancel(o, delayed, reasonRemoved)
		return
	}
	s := r.Of
	subject := o.Task
	for _, e := range delayed {
		if e.status() != Queued { // ending an earlier entry has ended this entry, too
			continue
		}
		run := s.tasks.taskOf(e.task)
		if !r.admitEnd(o.Command, run) {
			continue
		}
		r.endQueued(o, e, reasonRemoved)
		if run.task != nil && !isActive(run) {
			r.endIdle(o, run, reasonRemoved)
		}
	}
	o.Task = subject
}

// endIdle ends a run of which no element is active, including the elements that it has yet to open.
func (r Runs) endIdle(o *Outcome, run *entry, why string) {
	for _, e := range r.queuedRetries(run) {
		if e.status() == Queued {
			r.endQueued(o, e, why)
		}
	}
	if run.task == nil {
		return
	}
	parent := revise(run.task)
	if parent.CutShort == "" {
		parent.CutShort = cancelledBy(o.By) + ": " + why
	}
	r.Of.tasks.set(run, parent)
	subject := o.Task
	r.Of.cancelElements(o, run, parent.CutShort)
	o.Task = subject
}

// failsAlthoughCutShort reports whether a run whose elements have all ended has failed, although hb has
// cancelled some of them. P is the run's next record.
func (r Runs) failsAlthoughCutShort(run *entry, p *wire.Task, unreached bool) bool {
	byPerson := p.Status == Cancelling && p.Reason != p.CutShort
	if !r.endsOutdated() || p.CutShort == "" || byPerson {
		return false
	}
	hasFailed := func(e *entry) bool { return isFailure(e.record(), r.Of.features) }
	return unreached || slices.ContainsFunc(r.Of.tasks.elementsOf(run, p.Elements), hasFailed)
}

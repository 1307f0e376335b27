package ledger

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// Runs answers what a schedule's open runs wait for, and what becomes of those that wait for their
// jitter or retry delay: a pause holds them, removing the schedule cancels them, and a run by hand
// does not wait for them.
type Runs struct{ Of *State }

func (r Runs) enabled() bool { return r.Of.features >= core.FeaturesDelayedRuns }

// isByHand reports whether a user has started a run, with hb schedule run or hb task retry.
func isByHand(run *wire.Task) bool { return run.DueNanos == 0 && run.Cause == 0 }

// open returns the open runs of a schedule, oldest first. The slice is valid until the ledger changes.
func (r Runs) open(schedule string) []*entry { return entriesOf(r.Of.tasks.runs[schedule]) }

func entriesOf(l *line) []*entry {
	if l == nil {
		return nil
	}
	return l.entries()
}

// queued returns the queued elements of a run, or the run itself if it has none and is queued.
func (r Runs) queued(run *entry) []*entry {
	switch {
	case isParent(run.task):
		return r.Of.tasks.queuedOf(run)
	case run.task.Status == Queued:
		return []*entry{run}
	}
	return nil
}

// isActive reports whether a run, or one of its elements, has an open grant.
func isActive(run *entry) bool { return run.out > 0 || OpenAttempt(run.task) != nil }

// IsHeld reports whether a task or element may not start, because its schedule was paused before its
// delay was over. A run that a user has started during the pause is exempt.
func (r Runs) IsHeld(t *wire.Task) bool {
	if t.NotBeforeNanos == 0 || t.Status != Queued || !r.enabled() {
		return false
	}
	run := r.Of.tasks.taskOf(t).task
	sc, _ := r.Of.Schedule(run.GetSchedule())
	if !sc.GetPaused() || !belongsTo(run, sc.Spec) {
		return false
	}
	since := cmp.Or(sc.PausedNanos, sc.LastNanos) // a pause from before the upgrade has only the latter
	exempt := isByHand(run) && run.SubmittedNanos > since
	return t.NotBeforeNanos > since && !exempt
}

// belongsTo reports whether a run counts as one of a schedule with this spec. Another user's run may
// be left from an earlier schedule of the same name.
func belongsTo(run *wire.Task, spec *wire.Spec) bool {
	return SameOwner(run.Spec, spec) && Closed(run.Spec) == Closed(spec)
}

// isDelayed reports whether a queued task or element waits for its delay, or is held after it.
func (r Runs) isDelayed(e *entry) bool {
	return r.enabled() && e.task.NotBeforeNanos > r.Of.wall || r.IsHeld(e.task)
}

// hasDelayed reports whether a run, or one of its elements, is delayed.
func (r Runs) hasDelayed(run *entry) bool {
	mayBe := run.task.NotBeforeNanos != 0 || run.task.Spec.Retries != 0
	return mayBe && slices.ContainsFunc(r.queued(run), r.isDelayed)
}

// onlyWaits reports whether a run, which may be nil or have ended, does nothing but wait for a delay.
func (r Runs) onlyWaits(run *entry) bool {
	return run != nil && run.task != nil && !isActive(run) && r.hasDelayed(run)
}

// Delayed returns the runs of a schedule that wait for a delay, as a whole or in part, oldest first.
func (r Runs) Delayed(sc *wire.Schedule) (ids []core.TaskID) {
	for _, run := range r.open(sc.GetName()) {
		if belongsTo(run.task, sc.Spec) && r.hasDelayed(run) {
			ids = append(ids, run.id())
		}
	}
	return ids
}

// ahead returns the run for which a run under OverlapQueue waits, or nil. Runs go in the order of their
// submission, but one by hand overtakes those that wait for a delay, and those that wait behind them.
func (r Runs) ahead(run *entry) *entry {
	if isActive(run) && isByHand(run.task) {
		return nil
	}
	related := func(other *entry) bool { return other != run && belongsTo(other.task, run.task.Spec) }
	all, byHand := r.Of.tasks.runs[run.task.Schedule], r.Of.tasks.runsByHand[run.task.Schedule]
	earlier := all.before(run)
	if isByHand(run.task) {
		candidates := byHand.before(run)
		if first := slices.IndexFunc(earlier, related); first >= 0 {
			candidates = slices.Concat(earlier[first:first+1], candidates)
		}
		earlier = slices.DeleteFunc(slices.Clone(candidates), r.onlyWaits)
	}
	for _, other := range slices.Backward(earlier) {
		if related(other) {
			return other
		}
	}
	for _, other := range entriesOf(byHand) {
		if related(other) && isActive(other) {
			return other
		}
	}
	return nil
}

// before returns the entries of a line, ordered by submission, that precede e.
func (l *line) before(e *entry) []*entry {
	at, _ := l.find(e.submitted())
	return l.entries()[:at]
}

// cancellable returns the delayed tasks and elements of a schedule that a command may cancel.
func (r Runs) cancellable(c *wire.Command, schedule string) (delayed []*entry) {
	sc, known := r.Of.Schedule(schedule)
	if !known {
		return nil
	}
	for _, run := range r.open(schedule) {
		if !belongsTo(run.task, sc.Spec) || !r.hasDelayed(run) {
			continue
		}
		if p := (provenance{r.Of}); p.byOrdinaryUser(c) && p.closedWaiter(run) != nil {
			continue
		}
		for _, e := range r.queued(run) {
			if r.isDelayed(e) {
				delayed = append(delayed, e)
			}
		}
	}
	return delayed
}

// orphanedBy returns the delayed tasks and elements of the schedules that a command would remove.
func (r Runs) orphanedBy(c *wire.Command) []*entry {
	delayed := r.cancellable(c, c.GetDropSchedule().GetName())
	for _, name := range c.GetChangeSchedules().GetDrop() {
		delayed = append(delayed, r.cancellable(c, name)...)
	}
	return delayed
}

// cancel cancels delayed tasks and elements. A run of which nothing is active is cancelled as a whole.
// Any other run lets its remaining elements finish, and then ends as cancelled.
func (r Runs) cancel(o *Outcome, delayed []*entry, why string) {
	s, subject := r.Of, o.Task
	why = cancelledBy(o.By) + ": " + why
	for _, e := range delayed {
		if e.status() != Queued { // it has ended with an earlier one
			continue
		}
		run := s.tasks.taskOf(e.task)
		if p := (provenance{s}); p.byOrdinaryUser(o.Command) {
			p.taint(run)
		}
		switch {
		case run == e:
			s.end(o, e, revise(e.task), Cancelled, why, nil)
			o.Also = append(o.Also, o.Task)
		case !isActive(run):
			s.cancelElements(o, run, why)
		default:
			r.cutShort(o, run, e, why)
		}
	}
	o.Task = subject
}

// cutShort cancels a queued element. Its run ends as cancelled once the other elements have ended.
func (r Runs) cutShort(o *Outcome, run, element *entry, why string) {
	s := r.Of
	parent := revise(run.task)
	parent.CutShort = why
	s.cancelQueued(o, element, parent, why)
	if gaveUp(parent) {
		s.giveUpQueued(o, run, parent)
	}
	s.openNext(o, parent)
	s.endParent(o, run, parent)
}

// replacedByHand returns what a run by hand cancels under OverlapSkip: the open runs, if all of them only
// wait for a delay. They could otherwise start beside it.
func (r Runs) replacedByHand(c *wire.Command, sc *wire.Schedule) []*entry {
	if sc.Overlap != OverlapSkip {
		return nil
	}
	delayed := r.cancellable(c, sc.Name)
	for _, run := range r.open(sc.Name) {
		cancelled := slices.ContainsFunc(delayed, func(e *entry) bool { return r.Of.tasks.taskOf(e.task) == run })
		if isActive(run) || !cancelled {
			return nil
		}
	}
	return delayed
}

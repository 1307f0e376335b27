package ledger

import (
	"slices"

	"hb/core/wire"
)

// This file ends the runs of a moved or removed schedule that wait for former machines which are down or unfit.

// reasonMoved is the reason of a run that is cancelled because its schedule was moved.
const reasonMoved = "its schedule was moved to other machines"

// selects reports whether a task is meant for a machine, whether or not the machine is up.
func selects(spec *wire.Spec, m *wire.Agreed) bool {
	if len(spec.Among) > 0 && !slices.Contains(spec.Among, m.Row.Id) {
		return false
	}
	return MeantFor(spec, m.Row) && (len(spec.Need) == 0 || Lacks(spec, m.Offer) == "")
}

// hasMoved reports whether a schedule no longer depends on the machines that a run or an element waits for.
func (g Outages) hasMoved(sc *wire.Schedule, t *wire.Task, machines []*wire.Agreed) bool {
	if !slices.ContainsFunc(machines, func(m *wire.Agreed) bool { return selects(sc.Spec, m) }) {
		return true
	}
	// The schedule may have been opened to further machines.
	sameKind := t.Spec.All && sc.Spec.All
	return !sameKind && slices.ContainsFunc(g.candidates(sc.Spec), func(m *wire.Agreed) bool { return g.whyAway(sc.Spec, m) == "" })
}

// hasLeft reports whether the owner of a run, or of an element's run, has moved its schedule away from a
// machine. The move may have come before the machine was known to be down.
func (g Outages) hasLeft(t *wire.Task, m *wire.Agreed) bool {
	run := g.Of.tasks.taskOf(t)
	sc, known := g.Of.Schedule(run.task.GetSchedule())
	if !known || !belongsTo(run.task, sc.Spec) || samePlace(run.task.Spec, sc.Spec) {
		return false
	}
	if !ByAdmin(sc.Spec) && (provenance{g.Of}).closedWaiter(run) != nil {
		return false // an ordinary user must not release the task that waits for the run
	}
	return g.hasMoved(sc, t, []*wire.Agreed{m})
}

// freeSchedule ends the parts of a run on machines that are away, if a command has moved or removed the run's
// schedule. A removal does not end parts that may still be running.
func (g Outages) freeSchedule(o *Outcome, run *entry) {
	if run.task == nil || !Runs(g).endsOutdated() {
		return
	}
	if sc, known := g.Of.Schedule(run.task.Schedule); known {
		// After a move, an outage of the former machine ends the run. If an ordinary user has made the move,
		// the run is tainted now, so that such an end cannot start a task with --user.
		if p := (provenance{g.Of}); p.byOrdinaryUser(o.Command) && !samePlace(run.task.Spec, sc.Spec) {
			p.taint(run)
		}
		for _, e := range g.silentParts(run) {
			if g.hasMoved(sc, e.task, []*wire.Agreed{g.machineOf(e.task)}) && Runs(g).admitEnd(o.Command, run) {
				g.giveUp(o, e)
			}
		}
	}
	g.endMoved(o, run)
}

// samePlace reports whether two specs choose their machines alike.
func samePlace(a, b *wire.Spec) bool {
	sameNames := a.On == b.On && a.Pool == b.Pool && slices.Equal(a.Among, b.Among)
	return sameNames && a.All == b.All && slices.Equal(a.Where, b.Where)
}

// endMoved ends the parts of a run that are queued for machines which are away, if the run's schedule was
// removed or moved to other machines.
func (g Outages) endMoved(o *Outcome, run *entry) {
	if run.task.GetSchedule() == "" {
		return
	}
	sc, known := g.Of.Schedule(run.task.Schedule)
	why := reasonMoved
	if !known {
		why = reasonRemoved
	} else if samePlace(run.task.Spec, sc.Spec) {
		return
	}
	for _, e := range g.waitingParts(run) {
		t := e.task
		if t == nil { // ending an earlier element has ended this element, too
			continue
		}
		if known && !g.hasMoved(sc, t, g.awaited(t.Spec, t.Target)) {
			continue
		}
		if !g.mayEnd(o.Command, run, sc) || !Runs(g).admitEnd(o.Command, run) {
			return
		}
		Runs(g).endQueued(o, e, why)
		if run.task != nil && !t.Spec.All && !isActive(run) {
			Runs(g).endIdle(o, run, why)
		}
	}
}

// mayEnd reports whether the command c may end a run whose schedule was moved, or removed (sc is nil).
// Only Finish and Requeue are restricted, because they do not say who changed the schedule. After a removal,
// they spare a run for which a task with --user waits. After a move, they end only a run that belongs to
// the schedule's owner, or that was already given up.
func (g Outages) mayEnd(c *wire.Command, run *entry, sc *wire.Schedule) bool {
	switch {
	case c.GetFinish() == nil && c.GetRequeue() == nil:
		return true
	case sc == nil:
		return provenance{g.Of}.closedWaiter(run) == nil
	}
	return belongsTo(run.task, sc.Spec) || run.task.GivenUpNanos != 0
}

package ledger

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A run with --no-queue or --all does not wait for a machine that is down. This file makes two exceptions,
// so that maintenance drops no run. A run of a schedule waits for a member that has announced a restart, and
// for one that is expected after a start of the whole cluster (cluster_start.go).

// restartWait is how long a scheduled run waits for a restarting member.
const restartWait = time.Minute

// isRestarting reports whether a member, which may be nil, is down and has said that it will be back.
func isRestarting(m *wire.Agreed) bool {
	return m.GetState() == directory.Down && m.Reason == Restart && !directory.IsWorker(m)
}

// awaits reports whether a run of sc with a spec waits for a member that is down.
func (g Outages) awaits(sc *wire.Schedule, spec *wire.Spec, m *wire.Agreed) bool {
	announced := isRestarting(m) && !spec.SkipDown
	mayWait := sc.Event == "" || !holdsUpAll(sc) // only a cron line ends such a wait; see yieldToNextRun
	if mayWait && g.isBooting(m) {
		return g.coversStart(sc, spec)
	}
	return announced && g.covers(sc, spec)
}

// split is State.split for the next run of a schedule.
func (g Outages) split(sc *wire.Schedule) ([]core.NodeID, []*wire.Missing) {
	return g.Of.splitAmong(sc.Spec, func(m *wire.Agreed) bool { return g.awaits(sc, sc.Spec, m) })
}

// expectsMachine reports whether the next run of a schedule would wait for a member that is down.
func (g Outages) expectsMachine(sc *wire.Schedule) bool {
	return slices.ContainsFunc(g.candidates(sc.Spec), func(m *wire.Agreed) bool { return g.awaits(sc, sc.Spec, m) })
}

// restartEnd returns until when a queued element of --all waits for the return of its member, or 0.
func (g Outages) restartEnd(t *wire.Task) int64 {
	m := g.Of.directory.Find(core.NodeID(t.Target))
	if m.GetState() != directory.Down {
		return 0
	}
	sc, scheduled := g.Of.Schedule(g.Of.tasks.taskOf(t).task.GetSchedule())
	if !scheduled || !g.awaits(sc, t.Spec, m) {
		return 0
	}
	if !isRestarting(m) || t.Spec.SkipDown {
		return g.bootEnd(m)
	}
	return max(g.bootEnd(m), g.after(max(t.SubmittedNanos, m.SinceNanos), restartWait), plus(g.delayEnd(t), int64(restartWait)))
}

// beganInRestart reports whether a run with --no-queue, but without --all, was made only because a member
// was restarting or expected, and has had no machine since.
func (g Outages) beganInRestart(run *wire.Task) bool {
	if !run.Spec.NoQueue || run.Spec.All {
		return false
	}
	restarts := false
	for _, m := range g.candidates(run.Spec) {
		// After a power cut, the log still lists an expected member as up when the run is made.
		expected := m.ExpectedNanos <= run.SubmittedNanos && max(run.SubmittedNanos, m.SinceNanos) < g.bootEnd(m)
		wasUp := m.SinceNanos > run.SubmittedNanos && !expected
		if m.State == directory.Up || wasUp {
			return false
		}
		announced := m.Reason == Restart || m.Reason == Overdue
		restarts = restarts || announced || expected
	}
	return restarts
}

// lastBootEnd returns until when any machine that could run a task is expected, or 0.
func (g Outages) lastBootEnd(spec *wire.Spec) int64 {
	var end int64
	for _, m := range g.candidates(spec) {
		end = max(end, g.bootEnd(m))
	}
	return end
}

// expiredParts returns the run, or those of its elements, that have waited in vain for a machine to return.
// It includes the elements that a drain refuses, which do not wait at all.
func (g Outages) expiredParts(run *entry, now int64) []*entry {
	if !run.task.Spec.All && !g.beganInRestart(run.task) {
		return nil
	}
	return slices.DeleteFunc(Runs(g).queued(run), func(e *entry) bool { return !g.hasExpired(e.task, now) })
}

// hasExpired reports whether a queued run or element is one of the expiredParts.
func (g Outages) hasExpired(t *wire.Task, now int64) bool {
	m := g.Of.directory.Find(core.NodeID(t.Target))
	switch {
	case inTurns(t) || Runs(g).IsHeld(t):
		return false
	case t.Target == 0:
		return now >= max(g.after(t.SubmittedNanos, restartWait), g.delayEnd(t), g.lastBootEnd(t.Spec))
	case m.GetState() == directory.Up:
		refused := g.drainRefuses(t.Spec, m) && settingsOf(m).Drained // the drain of a rolling run is brief
		return refused && now >= g.delayEnd(t)
	case hasDelay(t): // endAbsent ends it
		return false
	}
	wasAwaited := isRestarting(m) || m.GetExpectedNanos() != 0
	return wasAwaited && now >= g.restartEnd(t)
}

// endExpired ends the expiredParts of a run. They fail, unless the run has --skip-down.
func (g Outages) endExpired(o *Outcome, run *entry) {
	s := g.Of
	for _, e := range g.expiredParts(run, s.wall) {
		switch {
		case e.status() != Queued: // ending an earlier element has ended this element, too
		case e.task.Target != 0:
			g.endElement(o, e)
		case e.task.SubmittedNanos < g.lastBootEnd(e.task.Spec):
			s.endOpen(o, e, Failed, notStarted+": its machine was not up within "+core.FormatDuration(bootWait)+" of the cluster's start")
		default:
			s.endOpen(o, e, Failed, notStarted+": its machine was not back from a restart within "+core.FormatDuration(restartWait))
		}
	}
}

// endElement ends a queued element whose machine is down or drained.
func (g Outages) endElement(o *Outcome, e *entry) {
	s := g.Of
	why := directory.Down
	if s.directory.Find(core.NodeID(e.task.Target)).GetState() == directory.Up {
		why = Drained
	}
	if e.task.Spec.SkipDown && s.features >= core.FeaturesClusterStart {
		skipElement(s, o, e, revise(e.task), why)
		return
	}
	s.unreached(o, e, revise(e.task), why)
}

package ledger

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A run with --no-queue or --all does not wait for a machine that is down. This file makes one exception:
// a run of a schedule waits for a member that has announced a restart, so that an upgrade drops no run.

// restartWait is how long a scheduled run waits for a restarting member.
const restartWait = time.Minute

// isRestarting reports whether a member, which may be nil, is down and has said that it will be back.
func isRestarting(m *wire.Agreed) bool {
	return m.GetState() == directory.Down && m.Reason == Restart && !directory.IsWorker(m)
}

// awaitsRestarts reports whether a run of sc with a spec waits for restarting members.
func (g Outages) awaitsRestarts(sc *wire.Schedule, spec *wire.Spec) bool {
	return g.covers(sc, spec) && !spec.SkipDown
}

// split is State.split for the next run of a schedule.
func (g Outages) split(sc *wire.Schedule) ([]core.NodeID, []*wire.Missing) {
	return g.Of.splitAmong(sc.Spec, g.awaitsRestarts(sc, sc.Spec))
}

// expectsMachine reports whether the next run of a schedule would wait for a restarting member.
func (g Outages) expectsMachine(sc *wire.Schedule) bool {
	return g.awaitsRestarts(sc, sc.Spec) && slices.ContainsFunc(g.candidates(sc.Spec), isRestarting)
}

// restartEnd returns until when a queued element of --all waits for the restart of its member, or 0.
func (g Outages) restartEnd(t *wire.Task) int64 {
	m := g.Of.directory.Find(core.NodeID(t.Target))
	if !isRestarting(m) {
		return 0
	}
	sc, scheduled := g.Of.Schedule(g.Of.tasks.taskOf(t).task.GetSchedule())
	if !scheduled || !g.awaitsRestarts(sc, t.Spec) {
		return 0
	}
	return max(g.after(max(t.SubmittedNanos, m.SinceNanos), restartWait), plus(g.delayEnd(t), int64(restartWait)))
}

// beganInRestart reports whether a run with --no-queue, but without --all, was made only because a member
// was restarting, and has had no machine since.
func (g Outages) beganInRestart(run *wire.Task) bool {
	if !run.Spec.NoQueue || run.Spec.All {
		return false
	}
	restarts := false
	for _, m := range g.candidates(run.Spec) {
		if m.State == directory.Up || m.SinceNanos > run.SubmittedNanos {
			return false
		}
		restarts = restarts || m.Reason == Restart || m.Reason == Overdue
	}
	return restarts
}

// expiredParts returns the run, or those of its elements, that have waited in vain for a restart.
func (g Outages) expiredParts(run *entry, now int64) []*entry {
	if !run.task.Spec.All && !g.beganInRestart(run.task) {
		return nil
	}
	return slices.DeleteFunc(Runs(g).queued(run), func(e *entry) bool {
		t := e.task
		switch {
		case inTurns(t) || hasDelay(t) || Runs(g).IsHeld(t): // endAbsent ends a delayed element
			return true
		case t.Target == 0:
			return now < max(g.after(t.SubmittedNanos, restartWait), g.delayEnd(t))
		}
		return !isRestarting(g.Of.directory.Find(core.NodeID(t.Target))) || now < g.restartEnd(t)
	})
}

// endExpired ends the expiredParts of a run as failed.
func (g Outages) endExpired(o *Outcome, run *entry) {
	s := g.Of
	for _, e := range g.expiredParts(run, s.wall) {
		switch {
		case e.status() != Queued: // ending an earlier element has ended this element, too
		case e.task.Target != 0:
			s.unreached(o, e, revise(e.task), directory.Down)
		default:
			s.endOpen(o, e, Failed, notStarted+": its machine was not back from a restart within "+core.FormatDuration(restartWait))
		}
	}
}

package ledger

import (
	"fmt"
	"slices"
	"time"

	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// This file reports the runs that an outage keeps open, as failures.

const (
	// silentAfter is how long the machine of a pinned run is down before the run is reported. With the
	// time to agree that it is down, the alert is out within a minute.
	silentAfter = 30 * time.Second
	// UnfitAfter is how long a member must be unfit before the runs that wait for it are reported.
	UnfitAfter = strandedAfter
)

// silenceNotice returns the record that alarms receive for a run on silent machines, or nil if there is
// nothing new to report. The record shows the run as ended with the status unknown, and is never stored.
func (g Outages) silenceNotice(run *entry, now int64) *wire.Task {
	var silent []*wire.Missing
	var names []string
	for _, e := range g.silentParts(run) {
		m := g.machineOf(e.task)
		if now >= g.after(m.SinceNanos, silentAfter) && !slices.Contains(names, m.Row.Name) {
			silent = append(silent, &wire.Missing{Node: m.Row.Id, Name: m.Row.Name, Why: whySilent})
			names = append(names, m.Row.Name)
		}
	}
	if len(silent) == 0 {
		return nil
	}
	slices.Sort(names)
	notice := revise(run.task)
	notice.Status = Unknown
	notice.Reason = "no answer from " + hostlist.Some(names) + "; the command may still run there"
	if notice.Spec.All {
		notice.Missing = slices.Concat(notice.Missing, silent)
	}
	if len(g.unreported(notice)) == 0 {
		return nil
	}
	return notice
}

// whySilent marks the silent machines among the missing ones of a silenceNotice.
const whySilent = "silent"

// reportEarly reports an open run that has failed in part, or whose machines have been silent for long.
func (g Outages) reportEarly(o *Outcome, run *entry) {
	if notice := g.earlyNotice(run, g.Of.wall); notice != nil {
		g.report(o, run, notice)
	}
}

// report fires the alarms for the notice about an open run.
func (g Outages) report(o *Outcome, run *entry, notice *wire.Task) {
	s := g.Of
	origin, byNonAdmin := o.origin, o.byNonAdmin
	o.origin = notice.Origin
	o.byNonAdmin = notice.ByNonAdmin
	if s.keepsProblems() {
		jobs{s}.reportEarly(o, run, notice)
	} else {
		oldRules(s).reportEarly(o, run, notice)
	}
	o.origin = origin
	o.byNonAdmin = byNonAdmin
}

// unreportedWait returns the reason to report a run that waits only for machines which have been away for a
// minute or lack its submitter's account, or "". It skips runs with --all, because the dispatcher ends their waiting elements sooner.
func (g Outages) unreportedWait(run *entry, now int64, unfit []uint64) string {
	t := run.task
	if t.WaitReported || t.Spec.All || isActive(run) {
		return ""
	}
	sc, known := g.Of.Schedule(t.Schedule)
	if !known || sc.Paused || !belongsTo(t, sc.Spec) {
		return ""
	}
	if why := g.missingAccount(t); why != "" {
		return why
	}
	if !g.covers(sc, t.Spec) || sc.OverdueAfterNanos != 0 { // OverdueAfterNanos sets its own limit on the wait
		return ""
	}
	machines := g.awaited(t.Spec, 0)
	mayReturnSoon := func(m *wire.Agreed) bool {
		if m.State == directory.Up {
			// A drained member is listed as unfit all the time, even if it takes this run once it has warmed up.
			admitsRun := g.isDrained(m) && !g.drainRefuses(t.Spec, m)
			warmsUp := admitsRun && now < g.after(m.SinceNanos, UnfitAfter)
			return warmsUp || !slices.Contains(unfit, m.Row.Id)
		}
		return now < max(g.after(m.SinceNanos, strandedAfter), g.bootEnd(m))
	}
	if len(machines) == 0 || slices.ContainsFunc(machines, mayReturnSoon) || !g.isReady(run, now) {
		return ""
	}
	return fmt.Sprintf("the run %s waits for %s, which %s", Name(t), machines[0].Row.Name, g.whyAway(t.Spec, machines[0]))
}

// isReady reports whether a queued run waits for no earlier run, restart or delay.
func (g Outages) isReady(run *entry, now int64) bool {
	if _, waits := g.Of.EarlierRun(run.id()); waits || g.beganInRestart(run.task) {
		return false
	}
	return slices.ContainsFunc(Runs(g).queued(run), func(e *entry) bool { return g.delayEnd(e.task) <= now })
}

// reportWait reports a run that cannot start. The run goes on waiting, unless its schedule has moved.
func (g Outages) reportWait(o *Outcome, run *entry, unfit []uint64) {
	why := g.unreportedWait(run, g.Of.wall, unfit)
	if why == "" {
		return
	}
	t := revise(run.task)
	t.WaitReported = true
	g.Of.tasks.set(run, t)
	o.origin = t.Origin
	o.byNonAdmin = t.ByNonAdmin
	chain := t.Chain[:max(0, len(t.Chain)-1)] // miss adds this schedule again
	g.Of.miss(o, t.Schedule, absentRun{at: g.Of.wall, why: why, chain: chain})
	o.origin = ""
	o.byNonAdmin = false
	g.endMoved(o, run)
}

// lacksMachine reports whether a schedule that is due counts as missed, because its last run still has
// no machine.
func (g Outages) lacksMachine(sc *wire.Schedule) bool {
	if !Runs(g).stillWaits(sc) {
		return false
	}
	last := g.Of.lookup(sc.Task).task
	isBootingWorker := func(m *wire.Agreed) bool { return directory.IsWorker(m) && g.awaits(sc, last.Spec, m) }
	if slices.ContainsFunc(g.candidates(last.Spec), isBootingWorker) {
		return false
	}
	if !g.covers(sc, last.Spec) {
		return !reachable(g.Of.Directory(), sc.Spec)
	}
	if machines := g.awaited(last.Spec, 0); len(machines) > 0 {
		// reportWait makes the first report. Later reports reach the alerts that missed the first.
		return last.WaitReported || slices.ContainsFunc(machines, directory.IsWorker)
	}
	return !reachable(g.Of.Directory(), last.Spec)
}

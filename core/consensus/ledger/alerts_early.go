package ledger

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// A run can be reported before its end for two reasons: a machine is silent, or a part of --all has failed.
// A silence is only a suspicion, so a real failure on the same machine is reported again.

// gatherFailures is how long the report of a failed part waits for the other parts. A job that fails on
// all machines at about the same time thus raises one alert.
const gatherFailures = 10 * time.Second

func (a alerts) tellsRealFailures() bool { return a.state.features >= core.FeaturesRealFailures }

// MayHaveFailedPart reports whether t is an open run with --all that may have failed on some machine.
func MayHaveFailedPart(t *wire.Task) bool {
	if t.GetSchedule() == "" || t.Status != Running {
		return false
	}
	incomplete := t.Failed > 0 || len(t.Missing) > 0
	return t.Spec.All && incomplete
}

// hasPartlyFailedRun reports whether MayHaveFailedPart holds for a run of a schedule.
func (g Outages) hasPartlyFailedRun(sc *wire.Schedule) bool {
	if !(alerts{g.Of}).tellsRealFailures() {
		return false
	}
	return slices.ContainsFunc(Runs(g).open(sc.Name), func(run *entry) bool { return MayHaveFailedPart(run.task) })
}

// PartlyFailed returns the newest open run of a schedule that was reported as failed on some machines, and
// their sorted names. The names are nil if there is no such run.
func (g Outages) PartlyFailed(sc *wire.Schedule) (id core.TaskID, machines []string) {
	for _, run := range slices.Backward(Runs(g).open(sc.GetName())) {
		if !belongsTo(run.task, sc.Spec) || len(run.task.FailureReportedOn) == 0 {
			continue
		}
		for _, machine := range run.task.FailureReportedOn {
			machines = append(machines, g.Of.directory.NameOf(core.NodeID(machine)))
		}
		slices.Sort(machines)
		return run.id(), machines
	}
	return core.TaskID{}, nil
}

// earlyNotice returns the record that alarms receive for an open run, or nil if there is nothing to report yet.
func (g Outages) earlyNotice(run *entry, now int64) *wire.Task {
	notice := g.silenceNotice(run, now)
	why, since := g.firstUnreportedFailure(run)
	switch {
	case why == "":
		return notice
	case notice != nil:
		notice.Reason = why + "; " + notice.Reason
	case now < g.after(since, gatherFailures):
		return nil
	default:
		notice = revise(run.task)
		notice.Reason = why + "; the run has not ended on all machines"
	}
	notice.Status = Failed
	return notice
}

// firstUnreportedFailure describes the oldest failure in an open run with --all that has not been reported,
// and returns its time. It returns "" if there is none.
func (g Outages) firstUnreportedFailure(run *entry) (why string, since int64) {
	a := alerts{g.Of}
	t := run.task
	if !a.tellsRealFailures() || !MayHaveFailedPart(t) {
		return "", 0
	}
	if sc, known := g.Of.Schedule(t.Schedule); !known || IsAlarmSchedule(sc) {
		return "", 0
	}
	failed, _ := a.machines(t)
	consider := func(machine uint64, at int64, reason string) {
		_, unreported := slices.BinarySearch(failed, machine)
		oldest := why == "" || at < since
		if unreported && oldest {
			why = reason
			since = at
		}
	}
	for _, m := range t.Missing {
		consider(m.Node, max(t.SubmittedNanos, m.SinceNanos), m.Name+" was not reached: "+plain(m.Why))
	}
	for _, e := range g.Of.Elements(run.id()) {
		if IsFinal(e.Status) && e.Status != Succeeded {
			consider(e.Target, e.EndedNanos, g.Of.directory.NameOf(core.NodeID(e.Target))+": "+e.Reason)
		}
	}
	return why, since
}

// withoutSilent returns those of the machines that an earlyNotice reports for more than their silence.
func (a alerts) withoutSilent(notice *wire.Task, machines []uint64) []uint64 {
	if !a.tellsRealFailures() || !notice.Spec.All {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(machines), func(id uint64) bool {
		return slices.ContainsFunc(notice.Missing, func(m *wire.Missing) bool { return m.Node == id && m.Why == whySilent })
	})
}

// realFailures returns the machines on which the command of a run is known to have failed, and for which
// no more than a silence was reported. It is empty unless the run was reported before its end.
func (a alerts) realFailures(t *wire.Task) map[uint64]bool {
	if len(t.ReportedOn) == 0 || !a.tellsRealFailures() {
		return nil
	}
	if t.Status == Unknown && !t.Spec.All { // a silenceNotice, or a run that was lost
		return nil
	}
	machines := map[uint64]bool{}
	for _, part := range append(a.state.Elements(core.TaskID(t.Id)), t) {
		if a.hasFailedCommand(part) && !slices.Contains(t.FailureReportedOn, part.Target) {
			machines[part.Target] = true // without --all, that is incident.WholeJob
		}
	}
	return machines
}

// hasFailedCommand reports whether a task or an element has failed with a result from its machine.
func (a alerts) hasFailedCommand(t *wire.Task) bool {
	if len(t.Attempts) == 0 || !IsFinal(t.Status) {
		return false
	}
	hasResult := t.Attempts[len(t.Attempts)-1].Outcome == Ended && t.Status != Unknown
	return hasResult && isFailure(t, a.state.features)
}

// firesFailed reports whether a failure of a run fires failed:NAME. That event comes at most twice for a run:
// for a silence, and then for the first real failure.
func (a alerts) firesFailed(t *wire.Task) bool {
	if len(t.ReportedOn) == 0 {
		return true
	}
	return len(t.FailureReportedOn) == 0 && len(a.realFailures(t)) > 0
}

// withdrawSilence forgets what the schedule at an index has reported, or still owes, about silent machines on
// which a run has now really failed. That failure then counts as a new incident.
func (a alerts) withdrawSilence(i int, t *wire.Task) {
	sc := a.state.schedules[i]
	failed := a.realFailures(t)
	if len(failed) == 0 || !heeds(sc, t) {
		return
	}
	outdated := map[uint64]bool{}
	for _, id := range t.ReportedOn {
		outdated[id] = failed[id]
	}
	job := incident.JobOf(t.Schedule, t.Spec.Name)
	a.setAccount(i, accountOf(sc).CloseOn(job, outdated))
	a.setOutbox(i, outboxOf(sc).Drop(func(of incident.Job, machine uint64) bool { return of == job && outdated[machine] }))
}

package ledger

import (
	"cmp"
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

// hasPartlyFailedRun reports whether MayHaveFailedPart holds for any open run.
func (g Outages) hasPartlyFailedRun() bool {
	if !(alerts{g.Of}).tellsRealFailures() {
		return false
	}
	for name := range g.Of.tasks.runs { // in any order
		if slices.ContainsFunc(Runs(g).open(name), func(run *entry) bool { return MayHaveFailedPart(run.task) }) {
			return true
		}
	}
	return false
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
		notice.Status = Failed
		notice.Reason = why + "; " + notice.Reason
		return notice
	case now < g.after(since, gatherFailures):
		return nil
	}
	return partNotice(run, why)
}

// partNotice returns the record that alarms receive for an open run that has failed in part.
func partNotice(run *entry, why string) *wire.Task {
	notice := revise(run.task)
	notice.Status = Failed
	notice.Reason = why + "; the run has not ended on all machines"
	return notice
}

// unreported returns the sorted machines on which a run has a failure that has not been reported.
func (g Outages) unreported(t *wire.Task) []uint64 {
	if !g.Of.keepsProblems() {
		failed, _ := oldRules(g.Of).machines(t)
		return failed
	}
	news := jobs{g.Of}.newsOf(t)
	return incident.Union(news.Failed, news.Away)
}

// firstUnreportedFailure describes the oldest failure in an open run with --all that has not been reported,
// and returns its time. It describes the failure of a command if there is one, and returns "" if there is nothing.
func (g Outages) firstUnreportedFailure(run *entry) (why string, since int64) {
	a := alerts{g.Of}
	t := run.task
	if !a.tellsRealFailures() || !MayHaveFailedPart(t) {
		return "", 0
	}
	if sc, known := g.Of.Schedule(t.Schedule); IsAlarmSchedule(sc) || !known && !g.Of.keepsProblems() {
		return "", 0
	}
	failed := g.unreported(t)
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
	var ofCommand string
	for _, e := range g.Of.Elements(run.id()) {
		if !IsFinal(e.Status) || e.Status == Succeeded {
			continue
		}
		reason := g.Of.directory.NameOf(core.NodeID(e.Target)) + ": " + e.Reason
		consider(e.Target, e.EndedNanos, reason)
		if _, unreported := slices.BinarySearch(failed, e.Target); unreported && hasFailedPart(e) && g.Of.keepsProblems() {
			ofCommand = cmp.Or(ofCommand, reason)
		}
	}
	return cmp.Or(ofCommand, why), since
}

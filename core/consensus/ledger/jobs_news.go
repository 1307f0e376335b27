package ledger

import (
	"cmp"
	"math"
	"slices"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/jobstate"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file says what a run shows about its job.

// newsOf returns the news of a run that has ended, or of an earlyNotice. It omits the failures that were
// reported before.
func (j jobs) newsOf(t *wire.Task) jobstate.News {
	s := j.state
	sc, _ := s.Schedule(t.Schedule)
	news := jobstate.News{ByNonAdmin: isTainted(t)}
	if sc != nil { // the tasks of one name have no order
		news.Order = orderOf(t, sc)
	}
	if isAlertSchedule(sc) && t.Status == Succeeded { // whatever a channel sends shows that it works now
		news.Order = math.MaxUint64
	}
	if isFailure(t, s.features) {
		news.Cause = causeOf(t)
		news.Absence = j.absenceIn(t)
		news.Failed, news.Away = j.failures(t)
	} else if t.Status == Cancelled && t.Spec.All && t.Schedule != "" {
		news.Cause, news.Failed = j.failuresBeforeCancel(t)
		news.Absence = j.absenceIn(t)
	}
	if (Runs{s}).isStaleAlert(t) { // that it has not arrived does no harm, and says nothing about its channel
		news.Away = nil
	}
	if t.Final == 0 {
		return news
	}
	news.Succeeded = t.Status == Succeeded
	news.InTime = succeededEverywhere(t)
	news.SkipsDown = t.Spec.SkipDown
	if j.load(t) != nil || isAlertSchedule(sc) { // otherwise there is no problem to end
		news.Cause = cmp.Or(news.Cause, causeOf(t))
		news.Worked = j.successes(t)
	}
	switch {
	case news.Succeeded:
		news.Selects = func(machine uint64) bool { return !s.isGone(machine) && j.selects(t, sc, machine) }
	case len(news.Failed)+len(news.Away) > 0: // or a job that never succeeds would collect all machines that there ever were
		news.Selects = func(machine uint64) bool { return !s.isGone(machine) }
	}
	return news
}

// causeOf returns the details of a run that a problem keeps as its cause.
func causeOf(t *wire.Task) *wire.JobCause {
	cause := &wire.JobCause{Task: t.Id, Status: t.Status, Reason: shortened(t.Reason), Exit: t.Result.GetExit(), EndedNanos: t.EndedNanos}
	if n := len(t.Attempts); n > 0 {
		cause.RanOn = t.Attempts[n-1].Node
	}
	return cause
}

// absenceIn describes the first machine without a result in a run with --all whose reason is about its failed
// elements. It returns nil for other runs.
func (j jobs) absenceIn(t *wire.Task) *wire.JobCause {
	s := j.state
	if !t.Spec.All || t.Failed == 0 {
		return nil
	}
	cause := causeOf(t)
	cause.Exit = 0
	for _, e := range s.Elements(core.TaskID(t.Id)) {
		if isAbsentPart(e, s.features) {
			cause.Reason = shortened(s.directory.NameOf(core.NodeID(e.Target)) + ": " + e.Reason)
			return cause
		}
	}
	if at := slices.IndexFunc(t.Missing, func(m *wire.Missing) bool { return isMissed(t, m) }); at >= 0 {
		cause.Reason = shortened(t.Missing[at].Name + " was not reached: " + plain(t.Missing[at].Why))
		return cause
	}
	return nil
}

// failuresBeforeCancel returns the unreported machines on which the command had failed when a person cancelled
// a run with --all, and the cause for whatever problems the run had by then. The cancellation itself is none.
func (j jobs) failuresBeforeCancel(t *wire.Task) (cause *wire.JobCause, failed []uint64) {
	const then = "; the run was then cancelled"
	cause = causeOf(t)
	cause.Status = Failed
	cause.Reason = "it had not reached all machines" + then
	for _, e := range j.state.Elements(core.TaskID(t.Id)) {
		if !hasFailedPart(e) || e.Status == Cancelled {
			continue
		}
		if len(failed) == 0 {
			cause.Reason = shortened(j.state.directory.NameOf(core.NodeID(e.Target)) + ": " + e.Reason + then)
			cause.Exit = ExitOf(e)
		}
		failed = append(failed, e.Target)
	}
	return cause, except(failed, t.FailureReportedOn)
}

// isAbsentPart reports whether an element has ended without a result of its command.
func isAbsentPart(e *wire.Task, level core.Features) bool {
	return IsFinal(e.Status) && isFailure(e, level) && !hasFailedPart(e)
}

// isMissed reports whether a machine that a run lacks is a problem.
func isMissed(t *wire.Task, m *wire.Missing) bool {
	return m.Why == whySilent || !isExcused(t, m)
}

// hasFailedPart reports whether the command of an element has failed, and will not be tried again.
func hasFailedPart(e *wire.Task) bool {
	return e.Failures > 0 && IsFinal(e.Status) && e.Status != Succeeded
}

// failures returns the machines on which the command of a failed run has failed, and those on which it has
// no result. Without --all, jobstate.WholeJob stands for the machine.
func (j jobs) failures(t *wire.Task) (failed, away []uint64) {
	s := j.state
	for _, e := range s.Elements(core.TaskID(t.Id)) {
		switch {
		case t.Status == Unknown && !t.Spec.All: // a silenceNotice; the failures of an array count at its end
		case hasFailedPart(e):
			failed = append(failed, e.Target)
		case isAbsentPart(e, s.features):
			away = append(away, e.Target)
		}
	}
	if t.Failures > 0 && (t.Status == Failed || t.Status == TimedOut) {
		failed = append(failed, jobstate.WholeJob)
	}
	for _, m := range t.Missing {
		if isMissed(t, m) {
			away = append(away, m.Node)
		}
	}
	if len(failed)+len(away) == 0 {
		away = []uint64{jobstate.WholeJob}
	}
	return except(failed, t.FailureReportedOn), except(away, slices.Concat(failed, t.ReportedOn))
}

// except returns the machines of a list that another lacks, sorted and without duplicates.
func except(machines, others []uint64) []uint64 {
	others = incident.Union(others, nil)
	return slices.DeleteFunc(incident.Union(machines, nil), func(id uint64) bool {
		_, found := slices.BinarySearch(others, id)
		return found
	})
}

// successes returns the machines on which an ended run has succeeded. If there is any, it includes jobstate.WholeJob.
func (j jobs) successes(t *wire.Task) map[uint64]bool {
	worked := map[uint64]bool{jobstate.WholeJob: t.Status == Succeeded}
	if n := len(t.Attempts); n > 0 && t.Status == Succeeded {
		worked[t.Attempts[n-1].Node] = true
	}
	if !t.Spec.All {
		return worked
	}
	for _, e := range j.state.Elements(core.TaskID(t.Id)) {
		worked[e.Target] = e.Status == Succeeded // of several steps, the last decides
		if e.Status == Succeeded {
			worked[jobstate.WholeJob] = true
		}
	}
	return worked
}

// selects reports whether the job of a run must still succeed on a machine. Its schedule sc may be nil.
func (j jobs) selects(t *wire.Task, sc *wire.Schedule, machine uint64) bool {
	m := j.state.directory.Find(core.NodeID(machine))
	switch {
	case sc != nil:
		return sc.Spec.All && selects(sc.Spec, m)
	case t.Spec.All: // the names of machines select only for this task
		return selects(&wire.Spec{Where: t.Spec.Where, Pool: t.Spec.Pool, Need: t.Spec.Need}, m)
	}
	return true
}

// orderOf returns the place of a run among those of its schedule. The retry of an earlier definition
// comes before all runs of the present one.
func orderOf(run *wire.Task, sc *wire.Schedule) uint64 {
	moved := !run.Spec.All && run.Spec.On != sc.Spec.On
	if isByHand(run) && (moved || hasOtherCommand(run, sc)) {
		return min(run.Order, sc.Order)
	}
	return run.Order
}

// isGone reports whether a machine is no longer part of the cluster.
func (s *State) isGone(id uint64) bool {
	m := s.directory.Find(core.NodeID(id))
	return m == nil || m.State == directory.Left
}

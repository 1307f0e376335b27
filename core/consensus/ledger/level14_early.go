package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file has rules of the levels below core.FeaturesJobProblems, which older logs and mixed clusters need.
// They must replay exactly as they are, so do not change or extend them. See alerts_early.go for the present ones.

// wasReported reports whether all failures of a run were reported before its end.
func (a oldAlerts) wasReported(t *wire.Task) bool {
	if len(t.ReportedOn) == 0 {
		return false
	}
	failed, _ := a.machines(t)
	return len(failed) == 0
}

// reportEarly fires the alarms of an open run that has failed in part, or whose machines have been silent for long.
func (a oldAlerts) reportEarly(o *Outcome, run *entry, notice *wire.Task) {
	s := a.state
	failed, _ := a.machines(notice)
	t := revise(run.task)
	t.ReportedOn = incident.Union(t.ReportedOn, failed)
	t.FailureReportedOn = incident.Union(t.FailureReportedOn, a.withoutSilent(notice, failed))
	s.tasks.set(run, t)
	if old, known := s.Schedule(t.Schedule); known {
		sc := proto.CloneOf(old)
		if t.Spec.All {
			sc.FailingOn = incident.Union(sc.FailingOn, failed)
		}
		a.markFailing(o, sc, notice)
		s.keepSchedule(sc)
	}
	s.afterFailure(o, notice)
	a.answerFailure(o, notice)
}

// withoutSilent returns those of the machines that an earlyNotice reports for more than their silence.
func (a oldAlerts) withoutSilent(notice *wire.Task, machines []uint64) []uint64 {
	if !a.tellsRealFailures() || !notice.Spec.All {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(machines), func(id uint64) bool {
		return slices.ContainsFunc(notice.Missing, func(m *wire.Missing) bool { return m.Node == id && m.Why == whySilent })
	})
}

// realFailures returns the machines on which the command of a run is known to have failed, and for which
// no more than a silence was reported. It is empty unless the run was reported before its end.
func (a oldAlerts) realFailures(t *wire.Task) map[uint64]bool {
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
func (a oldAlerts) hasFailedCommand(t *wire.Task) bool {
	if len(t.Attempts) == 0 || !IsFinal(t.Status) {
		return false
	}
	hasResult := t.Attempts[len(t.Attempts)-1].Outcome == Ended && t.Status != Unknown
	return hasResult && isFailure(t, a.state.features)
}

// firesFailed reports whether a failure of a run fires failed:NAME. That event comes at most twice for a run:
// for a silence, and then for the first real failure.
func (a oldAlerts) firesFailed(t *wire.Task) bool {
	if len(t.ReportedOn) == 0 {
		return true
	}
	return len(t.FailureReportedOn) == 0 && len(a.realFailures(t)) > 0
}

// withdrawSilence forgets what the schedule at an index has reported, or still owes, about silent machines on
// which a run has now really failed. That failure then counts as a new incident.
func (a oldAlerts) withdrawSilence(i int, t *wire.Task) {
	sc := a.state.schedules[i]
	failed := a.realFailures(t)
	if len(failed) == 0 || !a.heeds(sc, t) {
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

package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file has rules of the levels below core.FeaturesJobProblems, which older logs and mixed clusters need.
// They must replay exactly as they are, so do not change or extend them. See alerts.go for the present ones.

// setRemaining is setOutbox after false alerts were dropped. A schedule that is left with nothing to send
// ceases to be failing, because no further run would end that state.
func (a oldAlerts) setRemaining(i int, outbox incident.Outbox) {
	old := a.state.schedules[i]
	a.setOutbox(i, outbox)
	settled := outboxOf(old).HasTrue() && !outbox.HasTrue()
	if settled && old.Failing && a.followsState() {
		sc := proto.CloneOf(a.state.schedules[i])
		clearFailing(sc)
		a.state.schedules[i] = sc
		a.retractFailure(old)
	}
}

// retractFailure closes the incidents of an alert schedule that has ceased to be failing without a run, and
// announces its recovery to those who expect one. Old is its record with the alerts that were dropped.
func (a oldAlerts) retractFailure(old *wire.Schedule) {
	s := a.state
	isAboutJob := func(alert *wire.OwedAlert) bool {
		subject, _ := s.Schedule(alert.Cause.Schedule)
		return !incident.IsStale(alert) && !isAlertSchedule(subject)
	}
	// Without the second condition, two broken channels would report on each other without end.
	if !a.tellsRealFailures() || !slices.ContainsFunc(old.Owed, isAboutJob) {
		return
	}
	job := incident.JobOf(old.Name, "")
	cause := &wire.AlertCause{
		Subject:    old.Name,
		Detail:     "the alerts that it could not send are no longer true; it has not run since",
		Schedule:   old.Name,
		TaskName:   old.Spec.Name,
		Chain:      []string{old.Name},
		ByNonAdmin: old.FailingByNonAdmin || !ByAdmin(old.Spec),
	}
	if len(old.Task) > 0 {
		cause.Subject = core.TaskID(old.Task).String()
	}
	a.dropJob(job)
	for i, sc := range s.schedules {
		expected := eventKind(sc) == JobRecovered && accountOf(sc).Has(job)
		a.setAccount(i, accountOf(sc).CloseJob(job))
		if !expected || !maySend(sc, cause) {
			continue
		}
		alert := &wire.OwedAlert{Job: uint64(job), Machines: []uint64{incident.WholeJob}, Cause: cause}
		if next := outboxOf(sc).Hold(alert, s.wall); a.hasRoom(outboxOf(sc), next) {
			a.setOutbox(i, next)
		}
	}
}

// dropJob drops all alerts about a job.
func (a oldAlerts) dropJob(job incident.Job) {
	for i, sc := range a.state.schedules {
		a.setRemaining(i, outboxOf(sc).DropJob(job))
	}
}

// dropRecovered drops the alerts which say that the job of a task has recovered.
func (a oldAlerts) dropRecovered(o *Outcome, t *wire.Task) {
	for i, sc := range a.state.schedules {
		if len(sc.Owed) > 0 && eventKind(sc) == JobRecovered && a.heeds(sc, t) {
			a.setRemaining(i, outboxOf(sc).DropJob(incident.JobOf(t.Schedule, t.Spec.Name)))
			a.cancelStale(o, i)
		}
	}
}

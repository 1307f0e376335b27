package ledger

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file has rules of the levels below core.FeaturesJobProblems, which older logs and mixed clusters need.
// They must replay exactly as they are, so do not change or extend them. See alerts.go for the present ones.

func (a oldAlerts) enabled() bool { return a.state.features >= core.FeaturesAlertAccounts }

// ended closes the incidents that a task's end has shown to be over. If the task is an alert that
// has not succeeded, its incidents count as unreported again.
// Recovered is the result of showsRecovery.
func (a oldAlerts) ended(o *Outcome, t *wire.Task, recovered bool) {
	s := a.state
	a.settle(t)
	job := incident.JobOf(t.Schedule, t.Spec.Name)
	for i, sc := range s.schedules {
		if len(sc.Reports)+len(sc.Owed) == 0 || !a.heeds(sc, t) {
			continue
		}
		outbox := outboxOf(sc).JobDue(job)
		switch {
		case eventKind(sc) == JobOverdue && succeededEverywhere(t):
			outbox = outbox.DropJob(job)
		case !hasIncident(sc, job):
		case recovered && !isPartial(t):
			a.setAccount(i, accountOf(sc).CloseJob(job))
			outbox = outbox.DropJob(job)
		default:
			_, succeeded := a.machines(t)
			a.setAccount(i, accountOf(sc).CloseOn(job, succeeded))
			outbox = outbox.Drop(func(of incident.Job, machine uint64) bool { return of == job && succeeded[machine] })
		}
		a.setRemaining(i, outbox)
		a.cancelStale(o, i)
	}
}

// hasIncident reports whether a schedule for failing:NAME has reported an open incident of a job, or owes that.
func hasIncident(sc *wire.Schedule, job incident.Job) bool {
	return WaitsForFailing(sc) && (accountOf(sc).Has(job) || outboxOf(sc).Waiting(job) != nil)
}

// isPartial reports whether a named task says nothing about the other machines on which the same
// name may have failed with --all.
func isPartial(t *wire.Task) bool { return t.Schedule == "" && (!t.Spec.All || t.Spec.On != "") }

// isOpen reports whether an alert with the same owner as sc has an open incident of a job.
func (a oldAlerts) isOpen(sc *wire.Schedule, job incident.Job) bool {
	return slices.ContainsFunc(a.state.schedules, func(alert *wire.Schedule) bool {
		return hasIncident(alert, job) && alert.Spec.By == sc.Spec.By && Closed(alert.Spec) == Closed(sc.Spec)
	})
}

// machines returns where a task that has ended has failed, and where it has succeeded. It omits the
// failures that were reported before the end, and the successes that are older than a failure.
func (a oldAlerts) machines(t *wire.Task) (failed []uint64, succeeded map[uint64]bool) {
	succeeded = map[uint64]bool{incident.WholeJob: t.Status == Succeeded}
	if n := len(t.Attempts); n > 0 && t.Status == Succeeded {
		succeeded[t.Attempts[n-1].Node] = true
	}
	if t.Spec.All {
		for _, e := range a.state.Elements(core.TaskID(t.Id)) {
			succeeded[e.Target] = e.Status == Succeeded // of several steps, the last decides
			if IsFinal(e.Status) && isFailure(e, a.state.features) || e.Status == Cancelled && e.Failures > 0 {
				failed = append(failed, e.Target)
			}
			if e.Status == Succeeded {
				succeeded[incident.WholeJob] = true
			}
		}
	}
	for _, m := range t.Missing {
		if m.Why == whySilent || !t.Spec.SkipDown && !isBusy(m) {
			failed = append(failed, m.Node)
		}
	}
	if len(failed) == 0 && t.Status != Succeeded {
		failed, succeeded[incident.WholeJob] = []uint64{incident.WholeJob}, false
	}
	if a.precedesFailure(t) {
		clear(succeeded)
	}
	news := a.realFailures(t)
	failed = slices.DeleteFunc(failed, func(id uint64) bool { return slices.Contains(t.ReportedOn, id) && !news[id] })
	slices.Sort(failed)
	return slices.Compact(failed), succeeded
}

// failed fires each schedule for failing:NAME that has not reported all incidents of a failed run.
func (a oldAlerts) failed(o *Outcome, t *wire.Task) {
	s, ev := a.state, endEvent(JobFailing, t)
	_, scheduled := s.Schedule(t.Schedule)
	removed := t.Schedule != "" && !scheduled
	a.dropRecovered(o, t)
	for i, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		if a.ignoresNews(sc) || !s.waitsForJob(sc, ev) {
			continue
		}
		a.withdrawSilence(i, t)
		sc = s.schedules[i]
		failed, _ := a.machines(t)
		fresh := accountOf(sc).Unreported(ev.job(), failed)
		var alert []byte
		switch {
		case len(fresh) == 0:
		case outboxOf(sc).Covers(ev.job(), fresh): // the alert keeps its pauses, however often the job fails
			fresh = nil
		case isReported(sc, ev) && len(fresh) == 1: // before the upgrade, which recorded no machines
			s.forgetReport(i, ev)
		default:
			fresh = incident.Union(fresh, outboxOf(sc).Waiting(ev.job()).GetMachines())
			alert = a.sendFailing(o, i, a.newFailingAlert(o, t, fresh), ev, t.Missing)
			if alert == nil {
				if !removed && outboxOf(s.schedules[i]).Waiting(ev.job()) != nil {
					a.expectRecovery(t, sc)
				}
				continue
			}
			s.forgetReport(i, ev)
		}
		if removed {
			continue
		}
		if len(fresh) > 0 {
			a.setAccount(i, accountOf(s.schedules[i]).Report(ev.job(), fresh, alert))
		}
		a.expectRecovery(t, sc)
	}
	if removed {
		a.dropJob(ev.job())
	}
}

// succeeded fires the schedules for recovered:NAME after a run that shows that its job works. Before is
// the record that the run's schedule had until then, or nil.
func (a oldAlerts) succeeded(o *Outcome, t *wire.Task, before *wire.Schedule) {
	s := a.state
	recovered := before.GetFailing() || before.GetOverdue()
	tainted := o.byNonAdmin
	defer func() { o.byNonAdmin = tainted }()
	for i, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		if a.ignoresNews(sc) || eventKind(sc) != JobRecovered {
			continue
		}
		ev := endEvent(JobRecovered, t)
		expected := accountOf(sc).Has(ev.job()) || a.hasOldReport(sc, t)
		if expected && isPartial(t) && a.isOpen(sc, ev.job()) {
			continue
		}
		if !expected {
			ev.task = "" // the state of a schedule is known only by the schedule's name
		}
		if !expected && !recovered || !s.waitsForJob(sc, ev) {
			continue
		}
		_, names, _ := strings.Cut(sc.Event, ":")
		unasked := a.owes() && isAlertSchedule(before) && !listHas(names, t.Schedule)
		if unasked && !expected && !before.Overdue { // nobody was told that this alert had failed
			continue
		}
		o.byNonAdmin = tainted || before.GetFailingByNonAdmin() && !before.GetOverdue()
		task := a.send(o, i, newAlert(o, ev), ev)
		if task != nil || outboxOf(s.schedules[i]).Waiting(ev.job()) != nil {
			a.setAccount(i, accountOf(s.schedules[i]).CloseJob(ev.job()))
		}
	}
}

// closeJob ends the incidents of a job that was removed.
func (a oldAlerts) closeJob(job incident.Job) {
	for i, sc := range a.state.schedules {
		a.setAccount(i, accountOf(sc).CloseJob(job))
	}
	a.dropJob(job)
}

// overdue marks a schedule as overdue, and fires the schedules for overdue:NAME.
func (a oldAlerts) overdue(o *Outcome, job *wire.Schedule, detail string) {
	job = proto.CloneOf(job)
	job.Overdue = true
	a.state.keepSchedule(job)
	a.dropRecovered(o, &wire.Task{Schedule: job.Name, Spec: job.Spec})
	a.tellOverdue(o, job, detail)
}

// closeDeparted ends the incidents on the machines that a command has removed.
func (a oldAlerts) closeDeparted(o *Outcome) {
	if a.state.keepsProblems() {
		return
	}
	for _, m := range o.Members {
		if !a.state.isGone(m.Row.Id) {
			continue
		}
		for i, sc := range a.state.schedules {
			a.setAccount(i, accountOf(sc).CloseMachine(m.Row.Id))
			a.setRemaining(i, outboxOf(sc).Drop(func(_ incident.Job, machine uint64) bool { return machine == m.Row.Id }))
		}
	}
}

// answerFailure makes the tasks of the schedules that wait for a failed run.
func (a oldAlerts) answerFailure(o *Outcome, t *wire.Task) {
	s := a.state
	if a.wasReported(t) {
		return
	}
	if a.firesFailed(t) {
		s.answerJob(o, endEvent(EndFailed, t))
	}
	if a.enabled() {
		a.failed(o, t)
	} else {
		s.answerJob(o, endEvent(JobFailing, t))
	}
}

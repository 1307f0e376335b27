package ledger

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// JobFailing is the event of a failure with which an incident begins.
const JobFailing = "failing"

// An alert names at most so many machines in EnvEventNodes, and in EnvEventDetail.
const (
	maxAlertNodes  = 200
	maxDetailNodes = 10
)

// WaitsForFailing reports whether a schedule has the event failing:NAME.
func WaitsForFailing(sc *wire.Schedule) bool { return eventKind(sc) == JobFailing }

func eventKind(sc *wire.Schedule) string {
	kind, _, _ := strings.Cut(sc.GetEvent(), ":")
	return kind
}

func accountOf(sc *wire.Schedule) incident.Account { return sc.GetReports() }

func (ev jobEvent) job() incident.Job { return incident.JobOf(ev.schedule, ev.task) }

// alerts fires the schedules for failing:NAME and recovered:NAME, and keeps their accounts. The account
// of the latter lists the jobs whose failure was reported, and whose recovery it has yet to report.
type alerts struct{ state *State }

func (a alerts) enabled() bool { return a.state.features >= core.FeaturesAlertAccounts }

// setAccount replaces the account of the schedule at an index.
func (a alerts) setAccount(i int, account incident.Account) {
	if slices.Equal(account, accountOf(a.state.schedules[i])) {
		return
	}
	sc := proto.CloneOf(a.state.schedules[i])
	sc.Reports = account
	a.state.schedules[i] = sc
}

// heeds reports whether the end of a task counts for a schedule.
func heeds(sc *wire.Schedule, t *wire.Task) bool {
	ignored := Closed(sc.Spec) && isTainted(t)
	return !ignored && !separated(sc.Spec, t.Spec)
}

// ended closes the incidents that a task's end has shown to be over. If the task is an alert that
// has not succeeded, its incidents count as unreported again.
// Recovered is the result of showsRecovery.
func (a alerts) ended(o *Outcome, t *wire.Task, recovered bool) {
	s := a.state
	if i, known := s.findSchedule(t.Schedule); known {
		sc := s.schedules[i]
		a.setOutbox(i, outboxOf(sc).Ended(t.Id, a.resultOf(sc, t), s.wall))
		a.keepLastWord(i, outboxOf(sc).SentBy(t.Id), t)
		if t.Status != Succeeded {
			a.withdrawOldReports(i, t)
			a.setAccount(i, accountOf(s.schedules[i]).Withdraw(t.Id))
		}
	}
	a.releaseCorrections(t)
	job := incident.JobOf(t.Schedule, t.Spec.Name)
	for i, sc := range s.schedules {
		if len(sc.Reports)+len(sc.Owed) == 0 || !heeds(sc, t) {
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

// succeededEverywhere reports whether the end of a task shows that its job works everywhere.
func succeededEverywhere(t *wire.Task) bool { return t.Status == Succeeded && !skippedBusy(t) }

// isPartial reports whether a named task says nothing about the other machines on which the same
// name may have failed with --all.
func isPartial(t *wire.Task) bool { return t.Schedule == "" && (!t.Spec.All || t.Spec.On != "") }

// isOpen reports whether an alert with the same owner as sc has an open incident of a job.
func (a alerts) isOpen(sc *wire.Schedule, job incident.Job) bool {
	return slices.ContainsFunc(a.state.schedules, func(alert *wire.Schedule) bool {
		return hasIncident(alert, job) && alert.Spec.By == sc.Spec.By && Closed(alert.Spec) == Closed(sc.Spec)
	})
}

// machines returns where a task that has ended has failed, and where it has succeeded. It omits the
// failures that were reported before the end, and the successes that are older than a failure.
func (a alerts) machines(t *wire.Task) (failed []uint64, succeeded map[uint64]bool) {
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
func (a alerts) failed(o *Outcome, t *wire.Task) {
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
			alert = a.fire(o, i, t, fresh)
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

// fire makes the alert for a failed run's incidents on some machines, and returns its ID, or nil.
func (a alerts) fire(o *Outcome, i int, t *wire.Task, machines []uint64) []byte {
	ev := endEvent(JobFailing, t)
	alert := newAlert(o, ev)
	alert.Machines = machines
	if n := len(t.Attempts); n > 0 {
		alert.Cause.RanOn = t.Attempts[n-1].Node
	}
	return a.sendFailing(o, i, alert, ev, t.Missing)
}

// detailNodes comes before the names of machines in the detail of an alert.
const detailNodes = "; it has begun to fail on "

// sendFailing is send for failing:NAME, whose task is told the names of the machines.
func (a alerts) sendFailing(o *Outcome, i int, alert *wire.OwedAlert, ev jobEvent, missing []*wire.Missing) []byte {
	machines := alert.Machines
	if alert.Cause.RanOn != 0 {
		machines = []uint64{alert.Cause.RanOn}
	}
	var names []string
	for _, id := range machines {
		if at := slices.IndexFunc(missing, func(m *wire.Missing) bool { return m.Node == id }); at >= 0 {
			names = append(names, missing[at].Name) // it may have been forgotten
		} else if id != incident.WholeJob {
			names = append(names, a.state.directory.NameOf(core.NodeID(id)))
		}
	}
	slices.Sort(names)
	if alert.Cause.RanOn == 0 && len(names) > 0 {
		ev.Detail += detailNodes + strings.Join(names[:min(len(names), maxDetailNodes)], ", ")
	}
	if len(names) > maxDetailNodes {
		ev.Detail += fmt.Sprintf(" and %d more", len(names)-maxDetailNodes)
	}
	return a.send(o, i, alert, ev, EnvEventNodes+"="+strings.Join(names[:min(len(names), maxAlertNodes)], ","))
}

// expectRecovery enters the job of a failed run, which the schedule reporter has reported, in the
// accounts of the schedules for recovered:NAME.
func (a alerts) expectRecovery(t *wire.Task, reporter *wire.Schedule) {
	ev := endEvent(JobRecovered, t)
	for i, sc := range a.state.schedules {
		if !a.state.waitsForJob(sc, ev) || accountOf(sc).Has(ev.job()) {
			continue
		}
		if heeds(sc, t) && (ByAdmin(reporter.Spec) || !Closed(sc.Spec)) {
			a.setAccount(i, accountOf(sc).Report(ev.job(), []uint64{incident.WholeJob}, nil))
		}
	}
}

// succeeded fires the schedules for recovered:NAME after a run that shows that its job works. Before is
// the record that the run's schedule had until then, or nil.
func (a alerts) succeeded(o *Outcome, t *wire.Task, before *wire.Schedule) {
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
func (a alerts) closeJob(job incident.Job) {
	for i, sc := range a.state.schedules {
		a.setAccount(i, accountOf(sc).CloseJob(job))
	}
	a.dropJob(job)
}

// overdue fires the schedules for overdue:NAME.
func (a alerts) overdue(o *Outcome, job *wire.Schedule, detail string) {
	a.dropRecovered(o, &wire.Task{Schedule: job.Name, Spec: job.Spec})
	ev := jobEvent{Event: Event{JobOverdue, job.Name, detail}, schedule: job.Name, spec: job.Spec}
	for i, sc := range a.state.schedules { // a record may be replaced meanwhile, and none is added
		if !a.ignoresNews(sc) && a.state.waitsForJob(sc, ev) {
			a.send(o, i, newAlert(o, ev), ev)
		}
	}
}

// closeUndefined ends the incidents of the named tasks in a member's earlier offer that no member
// defines any more.
func (a alerts) closeUndefined(earlier *wire.Agreed) {
	if earlier.GetRow().GetPool() != "" {
		return
	}
	for _, d := range earlier.GetOffer().GetTasks() {
		if !defines(a.state.Directory(), d.Name) {
			a.closeJob(incident.JobOf("", d.Name))
		}
	}
}

// closeDeparted ends the incidents on the machines that a command has removed.
func (a alerts) closeDeparted(o *Outcome) {
	for _, m := range o.Members {
		if !a.isGone(m.Row.Id) {
			continue
		}
		for i, sc := range a.state.schedules {
			a.setAccount(i, accountOf(sc).CloseMachine(m.Row.Id))
			a.setRemaining(i, outboxOf(sc).Drop(func(_ incident.Job, machine uint64) bool { return machine == m.Row.Id }))
		}
	}
}

// answerFailure makes the tasks of the schedules that wait for a failed run.
func (s *State) answerFailure(o *Outcome, t *wire.Task) {
	if (alerts{s}).wasReported(t) {
		return
	}
	if (alerts{s}).firesFailed(t) {
		s.answerJob(o, endEvent(EndFailed, t))
	}
	if a := (alerts{s}); a.enabled() {
		a.failed(o, t)
	} else {
		s.answerJob(o, endEvent(JobFailing, t))
	}
}

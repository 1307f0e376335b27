package ledger

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/jobstate"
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

func (ev jobEvent) job() incident.Job {
	if ev.owner != "" {
		return incident.OwnedJob(ev.task, ev.owner)
	}
	return incident.JobOf(ev.schedule, ev.task)
}

// alerts tells the schedules for failing:NAME, overdue:NAME and recovered:NAME about the states of jobs, and
// keeps their accounts. An account says only what its schedule has told. That of a schedule for recovered:NAME
// lists the jobs whose failure was reported, and whose recovery it has yet to report.
type alerts struct{ state *State }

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
func (a alerts) heeds(sc *wire.Schedule, t *wire.Task) bool {
	ignored := Closed(sc.Spec) && isTainted(t)
	return !ignored && audience(a).mayHear(sc, t.Spec)
}

// tell brings all alerts in line with next, the state of the job of t after some news.
func (a alerts) tell(o *Outcome, t *wire.Task, news jobstate.News, old, next *wire.JobState) {
	fails := len(news.Failed)+len(news.Away) > 0
	// The failure of a command is news even where the job was known to be away.
	worse := map[uint64]bool{}
	for _, machine := range jobstate.Machines(old, jobstate.Away) {
		_, worse[machine] = slices.BinarySearch(news.Failed, machine)
	}
	for i, sc := range a.state.schedules {
		if len(sc.Reports)+len(sc.Owed) == 0 {
			continue
		}
		if WaitsForFailing(sc) && len(worse) > 0 && audience(a).mayHear(sc, t.Spec) {
			a.retract(i, jobs(a).of(t), func(machine uint64) bool { return worse[machine] })
		}
		if a.heeds(sc, t) {
			a.retractUntrue(i, t, next, fails || news.Overdue)
			a.cancelStale(o, i)
		}
	}
	switch {
	case fails:
		a.tellFailing(o, t, news, next)
	case news.Succeeded && next == nil:
		a.tellRecovered(o, t, old)
	}
}

// retractUntrue removes from the schedule at an index what the state of the job of t contradicts.
func (a alerts) retractUntrue(i int, t *wire.Task, state *wire.JobState, hasNewProblem bool) {
	job := jobs(a).of(t)
	if t.Final != 0 {
		a.setOutbox(i, outboxOf(a.state.schedules[i]).JobDue(job))
	}
	switch kind := eventKind(a.state.schedules[i]); {
	case kind == JobFailing:
		failing := jobstate.Machines(state, jobstate.Failed, jobstate.Away)
		a.retract(i, job, func(machine uint64) bool {
			_, fails := slices.BinarySearch(failing, machine)
			return !fails
		})
	case kind == JobOverdue && !jobstate.IsOverdue(state):
		a.setOutbox(i, outboxOf(a.state.schedules[i]).DropJob(job))
	case kind == JobRecovered && hasNewProblem:
		sc := a.state.schedules[i]
		outbox := outboxOf(sc).DropJob(job)
		if !slices.Equal(outbox, outboxOf(sc)) && !accountOf(sc).Has(job) { // the last failure that was told still stands
			a.setAccount(i, accountOf(sc).Report(job, []uint64{incident.WholeJob}, nil))
		}
		a.setOutbox(i, outbox)
	}
}

// retract removes what the schedule at an index has told, or still owes, about some machines of a job.
func (a alerts) retract(i int, job incident.Job, isOver func(machine uint64) bool) {
	sc := a.state.schedules[i]
	over := map[uint64]bool{}
	for _, machine := range accountOf(sc).Machines(job) {
		over[machine] = isOver(machine)
	}
	if len(over) > 0 {
		a.setAccount(i, accountOf(sc).CloseOn(job, over))
	}
	a.setOutbox(i, outboxOf(sc).Drop(func(of incident.Job, machine uint64) bool { return of == job && isOver(machine) }))
}

// forget removes all that the alerts have told, or still owe, about a job.
func (a alerts) forget(job incident.Job) {
	for i := range a.state.schedules {
		a.retract(i, job, func(uint64) bool { return true })
	}
}

// dropOverdue drops the unsent alerts which say that a job is overdue.
func (a alerts) dropOverdue(job incident.Job) {
	for i, sc := range a.state.schedules {
		if eventKind(sc) == JobOverdue {
			a.setOutbox(i, outboxOf(sc).DropJob(job))
		}
	}
}

// tellFailing fires each schedule for failing:NAME that has not told all failures in the state of a job. After a new
// problem, these are all of them. Otherwise they are those that are new, or whose alert was cancelled or lost.
func (a alerts) tellFailing(o *Outcome, t *wire.Task, news jobstate.News, state *wire.JobState) {
	s := a.state
	ev := jobs{s}.event(JobFailing, t)
	job := ev.job()
	failing := jobstate.Machines(state, jobstate.Failed, jobstate.Away)
	for i, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		if !s.waitsForJob(sc, ev) {
			continue
		}
		untold := accountOf(sc).Unreported(job, failing)
		if Closed(sc.Spec) { // an ordinary user may have caused the earlier failures
			untold = except(untold, except(untold, slices.Concat(news.Failed, news.Away)))
		}
		// An unsent alert keeps its pauses, however often the job fails.
		if len(untold) > 0 && !outboxOf(sc).Covers(job, untold) {
			untold = incident.Union(untold, outboxOf(sc).Waiting(job).GetMachines())
			run := asRun(t, news.Cause)
			isAway := len(news.Failed) == 0
			if p := jobstate.FirstOn(state, untold); isAway && p.GetKind() == jobstate.Failed && !Closed(sc.Spec) {
				run = asRun(t, p.Cause) // an earlier failure of the command says more
				isAway = false
			}
			alert := a.newFailingAlert(o, run, untold)
			alert.Cause.Away = isAway
			if task := a.sendFailing(o, i, alert, endEvent(JobFailing, run), t.Missing); task != nil {
				a.setAccount(i, accountOf(s.schedules[i]).Report(job, untold, task))
			}
		}
		if now := s.schedules[i]; accountOf(now).Has(job) || outboxOf(now).Waiting(job) != nil {
			a.expectRecovery(t, sc)
		}
	}
}

// asRun returns the task record that an alert describes. That is t if the cause is the end of t. Otherwise it
// is a copy of t with the ID, status, reason and machine of the cause.
func asRun(t *wire.Task, cause *wire.JobCause) *wire.Task {
	if len(cause.GetTask()) == 0 || bytes.Equal(cause.Task, t.Id) && cause.Status == t.Status {
		return t
	}
	run := revise(t)
	run.Id = cause.Task
	run.Status = cause.Status
	run.Reason = cause.Reason
	run.Attempts = []*wire.Attempt{{Node: cause.RanOn}}
	return run
}

// tellOverdue fires the schedules for overdue:NAME.
func (a alerts) tellOverdue(o *Outcome, job *wire.Schedule, detail string) {
	ev := jobEvent{Event: Event{JobOverdue, job.Name, detail}, schedule: job.Name, spec: job.Spec}
	for i, sc := range a.state.schedules { // a record may be replaced meanwhile, and none is added
		if !a.ignoresNews(sc) && a.state.waitsForJob(sc, ev) {
			a.send(o, i, newAlert(o, ev), ev)
		}
	}
}

// tellRecovered fires the schedules for recovered:NAME after a run that has left its job without a problem.
// Old is the state that the job had until then.
func (a alerts) tellRecovered(o *Outcome, t *wire.Task, old *wire.JobState) {
	s := a.state
	tainted := o.byNonAdmin
	o.byNonAdmin = tainted || old.GetByNonAdmin()
	for i, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		if eventKind(sc) != JobRecovered || !a.awaitsRecovery(sc, t, old) {
			continue
		}
		ev := jobs{s}.event(JobRecovered, t)
		// Recoveries alone cannot go round in a circle, and that of one channel often proves that of another.
		ev.chain = slices.DeleteFunc(slices.Clone(ev.chain), func(name string) bool { return name == sc.Name && t.Schedule != name })
		if !accountOf(sc).Has(ev.job()) {
			ev.task = "" // the state of a schedule is known only by the schedule's name
		}
		if !s.waitsForJob(sc, ev) {
			continue
		}
		task := a.send(o, i, newAlert(o, ev), ev)
		if task != nil || outboxOf(s.schedules[i]).Waiting(ev.job()) != nil {
			a.setAccount(i, accountOf(s.schedules[i]).CloseJob(ev.job()))
		}
	}
	o.byNonAdmin = tainted
}

// awaitsRecovery reports whether the success t is news for sc, a schedule for recovered:NAME. It always is if a
// failure was reported. It also is if a schedule has had a problem, but the star leaves out the failures of alerts.
func (a alerts) awaitsRecovery(sc *wire.Schedule, t *wire.Task, old *wire.JobState) bool {
	if len(sc.Reports) > 0 && accountOf(sc).Has(jobs(a).of(t)) {
		return true
	}
	job, scheduled := a.state.Schedule(t.Schedule)
	if old == nil || !scheduled {
		return false
	}
	_, names, _ := strings.Cut(sc.Event, ":")
	return !isAlertSchedule(job) || jobstate.IsOverdue(old) || listHas(names, job.Name)
}

// newFailingAlert returns the alert about the failures of a run on some machines.
func (a alerts) newFailingAlert(o *Outcome, t *wire.Task, machines []uint64) *wire.OwedAlert {
	alert := newAlert(o, jobs(a).event(JobFailing, t))
	alert.Machines = machines
	if n := len(t.Attempts); n > 0 {
		alert.Cause.RanOn = t.Attempts[n-1].Node
	}
	return alert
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
	ev := jobEvent{Event: Event{Kind: JobRecovered}, schedule: t.Schedule, task: t.Spec.Name, spec: t.Spec, nameGiven: t.NameGiven}
	ev.owner = jobs(a).accountOwner(t)
	for i, sc := range a.state.schedules {
		if !a.state.waitsForJob(sc, ev) || accountOf(sc).Has(ev.job()) {
			continue
		}
		if a.heeds(sc, t) && (ByAdmin(reporter.Spec) || !Closed(sc.Spec)) {
			a.setAccount(i, accountOf(sc).Report(ev.job(), []uint64{incident.WholeJob}, nil))
		}
	}
}

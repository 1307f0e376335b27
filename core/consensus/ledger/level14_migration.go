package ledger

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// This file turns what the levels below core.FeaturesJobProblems know about a job into its state.

// stateFromFlags returns the state that the flags of a schedule describe. They do not say which kind a problem
// has. In doubt it is taken for a failed command, because no alert is then sent again.
func stateFromFlags(sc *wire.Schedule) *wire.JobState {
	var state *wire.JobState
	// Below core.FeaturesJobState, there is only the last end.
	if sc.GetFailing() || len(sc.GetRuns()) == 0 && isFailedEnd(sc.GetEnded()) {
		state = withOldFailure(nil, sc, sc.FailingOn)
	}
	if sc.GetOverdue() {
		state = jobstate.Apply(state, jobstate.News{Overdue: true})
	}
	return state
}

func isFailedEnd(end *wire.LastEnd) bool {
	return end != nil && end.Status != Succeeded && end.Status != Cancelled
}

// withOldFailure adds to a state that a schedule fails on some machines, or as a whole if there are none.
func withOldFailure(state *wire.JobState, sc *wire.Schedule, machines []uint64) *wire.JobState {
	news := jobstate.News{Order: sc.FailedOrder, ByNonAdmin: sc.FailingByNonAdmin, Cause: &wire.JobCause{}}
	if end := sc.Ended; isFailedEnd(end) {
		news.Cause = &wire.JobCause{Task: end.Task, Status: end.Status, Reason: end.Reason, Exit: end.Exit, EndedNanos: end.Nanos}
	}
	// With --all, a success may have left out the machines on which the command has failed.
	perMachine := len(machines) > 0
	hasFailed := perMachine && sc.Spec.SkipDown
	for _, run := range append([]*wire.LastEnd{sc.Ended}, sc.Runs...) {
		hasResult := isFailedEnd(run) && run.Status != Unknown && run.Reason == "" && (run.Exit != 0 || run.Member != "")
		hasFailed = hasFailed || hasResult && (perMachine || run.Nanos >= sc.SucceededNanos)
	}
	if !perMachine {
		machines = []uint64{jobstate.WholeJob}
	}
	if hasFailed {
		news.Failed = machines
	} else {
		news.Away = machines
	}
	return jobstate.Apply(state, news)
}

// migrate gives each job its state, and clears the flags. The accounts and outboxes stay, so it sends nothing,
// and no alert is repeated or lost.
func (a oldAlerts) migrate() {
	s := a.state
	for i := range s.schedules {
		a.migrateIncidents(i)
	}
	for _, old := range s.Schedules() {
		sc := proto.CloneOf(old)
		sc.State = stateFromFlags(old)
		if old.Failing && old.Spec.All {
			sc.State = cmp.Or(a.stateByMachine(old), sc.State)
		}
		clearFailing(sc)
		sc.Overdue = false
		s.keepSchedule(sc)
	}
	for _, run := range s.OpenTasks() {
		if len(run.ReportedOn) > 0 {
			a.migrateRun(s.tasks.taskOf(run))
		}
	}
	for _, alert := range s.schedules {
		for _, name := range a.taskNames(alert) {
			if machines := a.toldMachines(incident.JobOf("", name), alert.Spec); len(machines) > 0 {
				news := jobstate.News{Failed: machines, Cause: &wire.JobCause{}}
				s.taskJobs = s.taskJobs.Put(name, jobs{s}.ownerOf(alert.Spec), jobstate.Apply(nil, news))
			}
		}
	}
}

// stateByMachine returns the state of a failing schedule with --all, or nil if its machines are unknown. A machine
// counts as away if the runs whose records are left show absences there, and no failed command.
func (a oldAlerts) stateByMachine(sc *wire.Schedule) *wire.JobState {
	machines := sc.FailingOn
	if len(machines) == 0 { // below level 12, only the alerts know them
		machines = a.toldMachines(incident.JobOf(sc.Name, ""), nil)
	}
	if len(machines) == 0 {
		return nil
	}
	j := jobs{a.state}
	var failed, absent []uint64
	var absence *wire.JobCause
	for _, end := range sc.Runs {
		t, known := a.state.Task(core.TaskID(end.Task))
		if !known || !isFailure(t, a.state.features) {
			continue
		}
		run := revise(t)
		run.ReportedOn = nil
		run.FailureReportedOn = nil
		here, away := j.failures(run)
		failed = incident.Union(failed, here)
		if len(away) > 0 {
			absent = incident.Union(absent, away)
			absence = cmp.Or(j.absenceIn(run), causeOf(run))
		}
	}
	state := stateFromFlags(&wire.Schedule{Overdue: sc.Overdue})
	others := except(machines, except(absent, failed))
	if len(others) > 0 {
		state = withOldFailure(state, sc, others)
	}
	away := jobstate.News{Away: except(machines, others), Cause: absence, Order: sc.FailedOrder, ByNonAdmin: sc.FailingByNonAdmin}
	return jobstate.Apply(state, away)
}

// toldMachines returns the machines that alerts have told, or still owe, about a job. If owner is not nil, it
// asks only the alerts that see this owner's tasks.
func (a oldAlerts) toldMachines(job incident.Job, owner *wire.Spec) (machines []uint64) {
	for _, sc := range a.state.schedules {
		if WaitsForFailing(sc) && (owner == nil || !separated(sc.Spec, owner)) {
			machines = slices.Concat(machines, accountOf(sc).Machines(job), outboxOf(sc).Waiting(job).GetMachines())
		}
	}
	return incident.Union(machines, nil)
}

// taskNames returns the names of tasks for whose failure a schedule may wait.
func (a oldAlerts) taskNames(sc *wire.Schedule) []string {
	list, waits := strings.CutPrefix(sc.Event, JobFailing+":")
	if !waits || len(sc.Incidents)+len(sc.Reports)+len(sc.Owed) == 0 {
		return nil
	}
	names := strings.Split(list, ",")
	if slices.Contains(names, AnyJob) {
		for _, m := range a.state.directory.All() {
			for _, d := range m.GetOffer().GetTasks() {
				names = append(names, d.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// migrateRun separates the failed commands in an open run from the other failures that were reported.
func (a oldAlerts) migrateRun(run *entry) {
	s := a.state
	t := revise(run.task)
	t.Alarmed = true
	t.FailureReportedOn = nil
	for _, e := range s.Elements(run.id()) {
		if hasFailedPart(e) && slices.Contains(run.task.FailureReportedOn, e.Target) {
			t.FailureReportedOn = incident.Union(t.FailureReportedOn, []uint64{e.Target})
		}
	}
	s.tasks.set(run, t)
	old, _ := s.Schedule(t.Schedule)
	failing := jobstate.Machines(old.GetState(), jobstate.Failed, jobstate.Away)
	if failed := except(t.FailureReportedOn, except(t.FailureReportedOn, failing)); len(failed) > 0 {
		sc := proto.CloneOf(old)
		cause := &wire.JobCause{Task: t.Id, Status: Failed}
		sc.State = jobstate.Apply(old.State, jobstate.News{Failed: failed, Cause: cause, ByNonAdmin: true})
		s.keepSchedule(sc)
	}
}

// migrateIncidents moves the reports of level 10 into the account of the schedule at an index.
func (a oldAlerts) migrateIncidents(i int) {
	s := a.state
	sc := s.schedules[i]
	if len(sc.Incidents) == 0 {
		return
	}
	var runs []*wire.Task // one for each job that it may have reported
	for _, job := range s.schedules {
		if job.Failing {
			runs = append(runs, &wire.Task{Schedule: job.Name, Spec: job.Spec})
		}
	}
	for _, name := range a.taskNames(sc) {
		if _, isSchedule := s.Schedule(name); !isSchedule {
			runs = append(runs, &wire.Task{Spec: signedLike(&wire.Spec{Name: name}, sc.Spec)})
		}
	}
	for _, t := range runs {
		ev := jobEvent{Event: Event{Kind: JobFailing}, schedule: t.Schedule, task: t.Spec.Name}
		if !isReported(sc, ev) {
			continue
		}
		var alert []byte // if it is still open, and fails, the job is reported again
		for _, run := range (Runs{s}).open(sc.Name) {
			if eventVariable(run.task.Spec, EnvEventName) == cmp.Or(ev.schedule, ev.task) {
				alert = run.task.Id
			}
		}
		a.setAccount(i, accountOf(s.schedules[i]).Report(ev.job(), []uint64{incident.WholeJob}, alert))
		a.expectRecovery(t, sc)
	}
	sc = proto.CloneOf(s.schedules[i])
	sc.Incidents = nil
	s.schedules[i] = sc
}

package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file has rules of the levels below core.FeaturesJobProblems, which older logs and mixed clusters need.
// They must replay exactly as they are, so do not change or extend them. See jobs.go for the present ones.

// oldAlerts has these rules. They keep the state of a job in flags of its schedule, and in the accounts of alerts.
type oldAlerts struct{ alerts }

func oldRules(s *State) oldAlerts { return oldAlerts{alerts{s}} }

// answerEnd records the end of a task, and makes the tasks of the schedules that wait for it.
func (a oldAlerts) answerEnd(o *Outcome, t *wire.Task) {
	s := a.state
	before, _ := s.Schedule(t.Schedule)
	recovered := a.showsRecovery(t)
	a.noteRun(o, t, recovered)
	a.ended(o, t, recovered)
	if t.Status == Succeeded {
		if recovered {
			a.succeeded(o, t, before)
			s.closeIncident(endEvent(EndSucceeded, t), provenance{s}.enabled() && isTainted(t))
		}
		s.answerJob(o, endEvent(EndSucceeded, t))
	} else if isFailure(t, s.features) && isRepetition(before, t) {
		a.failed(o, t)
	} else if isFailure(t, s.features) {
		a.answerFailure(o, t)
	}
}

// miss reports a run that could not start as a failure.
func (a oldAlerts) miss(o *Outcome, old *wire.Schedule, at int64, chain []string, why string) {
	s := a.state
	sc := proto.CloneOf(old)
	provenance{s}.noteFailure(sc, o.byNonAdmin || !ByAdmin(sc.Spec))
	sc.MissedNanos = at
	sc.Failing = true
	s.keepSchedule(sc)
	a.jobDue(incident.JobOf(sc.Name, ""))
	again := old.Failing && s.missedLast(old)
	if again && (!a.owes() || isAlertSchedule(sc)) {
		return
	}
	t := s.missedRun(o, sc, chain, why)
	if !old.Failing {
		o.Events = append(o.Events, Event{ScheduleFailed, sc.Name, endDetail(t)})
	}
	if again {
		a.failed(o, t)
		return
	}
	s.afterFailure(o, t)
	a.answerFailure(o, t)
}

// replaced gives a new definition, which is not stored yet, the flags of the one that it replaces.
func (a oldAlerts) replaced(sc, old *wire.Schedule) {
	sc.Failing = old.Failing
	sc.FailingByNonAdmin = old.FailingByNonAdmin
	sc.FailingOn = old.FailingOn
	sc.FailedOrder = old.FailedOrder
	if WaitsForFailing(sc) {
		sc.Incidents = old.Incidents
	}
	if sc.OverdueAfterNanos != 0 {
		at, _ := OverdueAt(sc)
		sc.Overdue = old.Overdue && at <= a.state.wall
		sc.Failing = sc.Failing || old.Overdue && !sc.Overdue // the next success is still a recovery
	}
	if !old.Overdue || sc.Overdue {
		return
	}
	for i, other := range a.state.schedules {
		if eventKind(other) == JobOverdue {
			a.setRemaining(i, outboxOf(other).DropJob(incident.JobOf(sc.Name, "")))
		}
	}
}

// seedJobState derives the state of each schedule from its last end, which is all that a cluster
// below core.FeaturesJobState keeps. A job that failed before an upgrade thus recovers after it.
func (s *State) seedJobState() {
	for _, sc := range s.Schedules() {
		if sc.Ended == nil || sc.Ended.Status == Cancelled {
			continue
		}
		sc = proto.CloneOf(sc)
		if sc.Failing = sc.Ended.Status != Succeeded; !sc.Failing {
			sc.SucceededNanos = sc.Ended.Nanos
		}
		s.keepSchedule(sc)
	}
}

// noteRun adds an ended task to the runs of its schedule, and reports a change of state.
// Recovered is the result of showsRecovery.
func (a oldAlerts) noteRun(o *Outcome, t *wire.Task, recovered bool) {
	s := a.state
	old, known := s.Schedule(t.Schedule)
	if !known || s.features < core.FeaturesJobState {
		return
	}
	sc := s.withRun(old, t)
	if succeededEverywhere(t) {
		sc.Overdue = false
		o.InTime = o.InTime || old.Overdue
	}
	if recovered {
		clearFailing(sc)
	} else {
		sc.FailingOn = a.failingOn(sc, t)
	}
	moot := a.followsState() && Runs{s}.isStaleAlert(t)
	if isFailure(t, s.features) && !moot && !a.wasReported(t) {
		a.markFailing(o, sc, t)
	}
	s.keepSchedule(sc)
	if recovered && (old.Failing || old.Overdue) {
		o.Events = append(o.Events, Event{ScheduleRecovered, sc.Name, "task " + core.TaskID(t.Id).String()})
	}
}

// clearFailing records in sc, the next record of a schedule, that it fails nowhere.
func clearFailing(sc *wire.Schedule) {
	sc.Failing = false
	sc.FailingByNonAdmin = false
	sc.FailingOn = nil
	sc.FailedOrder = 0
}

// markFailing records a failed run in sc, the next record of its schedule.
func (a oldAlerts) markFailing(o *Outcome, sc *wire.Schedule, t *wire.Task) {
	if !sc.Failing {
		o.Events = append(o.Events, Event{ScheduleFailed, sc.Name, endDetail(t) + ", task " + core.TaskID(t.Id).String()})
	}
	provenance(a.alerts).noteFailure(sc, isTainted(t))
	sc.Failing = true
	a.noteFailedOrder(sc, orderOf(t, sc))
}

// noteFailure records in sc, before it is marked as failing, whether all failures since its last
// success were tainted. Its recovery is then tainted, too.
func (p provenance) noteFailure(sc *wire.Schedule, tainted bool) {
	onlyTainted := !sc.Failing || sc.FailingByNonAdmin
	sc.FailingByNonAdmin = p.enabled() && tainted && onlyTainted
}

// noteFailedOrder records in sc, the next record of a schedule, the place of a run that has failed.
func (a oldAlerts) noteFailedOrder(sc *wire.Schedule, order uint64) {
	if a.followsState() && !a.state.keepsProblems() {
		sc.FailedOrder = max(sc.FailedOrder, order)
	}
}

// precedesFailure reports whether a newer run of a task's schedule has failed since the last recovery.
func (a oldAlerts) precedesFailure(t *wire.Task) bool {
	sc, known := a.state.Schedule(t.Schedule)
	return known && sc.FailedOrder > orderOf(t, sc)
}

// showsRecovery reports whether a task that has just ended shows that its job fails nowhere.
func (a oldAlerts) showsRecovery(t *wire.Task) bool {
	if !succeededEverywhere(t) || a.precedesFailure(t) {
		return false
	}
	perMachine := a.followsState() && t.Spec.All
	if !perMachine && (!a.owes() || len(t.Missing) == 0) {
		return true
	}
	own, _ := a.state.Schedule(t.Schedule)
	failing := slices.Clone(own.GetFailingOn())
	// Only the alerts know the failures of named tasks, and those from before the upgrade.
	job := incident.JobOf(t.Schedule, t.Spec.Name)
	for _, sc := range a.state.schedules {
		if WaitsForFailing(sc) && a.heeds(sc, t) {
			failing = append(failing, accountOf(sc).Machines(job)...)
			failing = append(failing, outboxOf(sc).Waiting(job).GetMachines()...)
		}
	}
	if perMachine {
		return !a.failsElsewhere(t, own, failing)
	}
	slices.Sort(failing)
	return !slices.ContainsFunc(t.Missing, func(m *wire.Missing) bool {
		_, fails := slices.BinarySearch(failing, m.Node)
		return fails && !a.state.isGone(m.Node)
	})
}

// failsElsewhere reports whether a job is still failing on some machine after its task t has ended. A machine in
// failing no longer counts if t has succeeded there, or if the job is no longer meant for it. The job's
// schedule sc is nil for a named task.
func (a oldAlerts) failsElsewhere(t *wire.Task, sc *wire.Schedule, failing []uint64) bool {
	if len(failing) == 0 {
		return false
	}
	job := sc.GetSpec()
	if job == nil { // the names of machines select only for this task
		job = &wire.Spec{Where: t.Spec.Where, Pool: t.Spec.Pool, Need: t.Spec.Need}
	}
	_, succeeded := a.machines(t)
	return slices.ContainsFunc(failing, func(id uint64) bool {
		return !succeeded[id] && !a.state.isGone(id) && selects(job, a.state.directory.Find(core.NodeID(id)))
	})
}

// failingOn returns the FailingOn of a schedule after a run that shows no recovery.
func (a oldAlerts) failingOn(sc *wire.Schedule, t *wire.Task) []uint64 {
	if !t.Spec.All && a.precedesFailure(t) {
		return sc.FailingOn
	}
	if !a.owes() || !t.Spec.All {
		return nil
	}
	failed, succeeded := a.machines(t)
	if !isFailure(t, a.state.features) {
		failed = nil
	}
	still := slices.DeleteFunc(slices.Clone(sc.FailingOn), func(id uint64) bool { return succeeded[id] })
	return slices.DeleteFunc(incident.Union(still, failed), a.state.isGone)
}

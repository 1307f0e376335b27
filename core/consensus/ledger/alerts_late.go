package ledger

import (
	"cmp"
	"slices"
	"strings"

	"hb/core/consensus/incident"
	"hb/core/wire"
)

// An alert task that was given up on a silent machine may still deliver its alert, which only its late result
// reveals. The outboxes have forgotten the job by then, so this file reads the alerts' tasks.

// correctLate repeats the newer alerts that contradict a task or an element whose result has come late.
func (a alerts) correctLate(t *wire.Task, r *wire.Result) {
	s := a.state
	if t.Cause == 0 || r.Unstarted || !a.followsState() {
		return
	}
	parent := s.tasks.taskOf(t)
	if parent == nil {
		return
	}
	late := parent.record()
	own, _ := s.Schedule(late.Schedule)
	if !isAlertSchedule(own) {
		return
	}
	sent := a.sentSince(late, own)
	for i, sc := range s.schedules {
		run := sent[sc.Name]
		if run.GetStatus() != Succeeded { // an open or failed one is still to come
			continue
		}
		if r.EndedNanos != 0 && r.EndedNanos < run.SubmittedNanos-int64(leaderSkew) {
			continue
		}
		old := outboxOf(sc)
		alert := a.stillTrue(sc, run)
		if alert == nil || old.Waiting(incident.Job(alert.Job)) != nil {
			continue
		}
		if next := old.Hold(alert, s.wall); a.hasRoom(old, next) {
			a.setOutbox(i, next)
		}
	}
}

// sentSince returns, by schedule, the latest runs that contradict the run late of the schedule own. It omits
// runs that a still newer alert contradicts in turn.
func (a alerts) sentSince(late *wire.Task, own *wire.Schedule) map[string]*wire.Task {
	job := eventVariable(late.Spec, EnvEventName)
	sent := map[string]*wire.Task{}
	for e := range a.state.tasks.all.each() {
		if at := e.submitted(); at.cause == 0 || at.at < late.Order {
			continue
		}
		run := e.record()
		sc, _ := a.state.Schedule(run.Schedule)
		switch {
		case run.N > 0 || !a.isOlder(late, run) || !isAlertSchedule(sc) || !SameOwner(sc.Spec, late.Spec):
		case !belongsTo(run, sc.Spec) || eventVariable(run.Spec, EnvEventName) != job || run.AboutJob != late.AboutJob:
		case (eventKind(sc) == JobRecovered) == (eventKind(own) == JobRecovered):
			clear(sent)
		default:
			sent[sc.Name] = run
		}
	}
	return sent
}

// stillTrue returns the alert that a run of sc has sent, or nil if its job has another state now.
func (a alerts) stillTrue(sc *wire.Schedule, run *wire.Task) *wire.OwedAlert {
	cause := &wire.AlertCause{
		Subject:    eventVariable(run.Spec, EnvEventSubject),
		TaskName:   eventVariable(run.Spec, EnvEventName),
		Chain:      run.Chain[:max(0, len(run.Chain)-1)],
		Origin:     run.Origin,
		ByNonAdmin: isTainted(run),
	}
	cause.Detail, _, _ = strings.Cut(eventVariable(run.Spec, EnvEventDetail), detailNodes)
	var subject *wire.Schedule
	if run.AboutJob == 0 {
		subject, _ = a.state.Schedule(cause.TaskName)
	}
	if subject != nil {
		cause.Schedule = subject.Name
		cause.TaskName = subject.Spec.Name
	}
	job := cmp.Or(incident.Job(run.AboutJob), incident.JobOf(cause.Schedule, cause.TaskName))
	alert := &wire.OwedAlert{Job: uint64(job), Machines: []uint64{incident.WholeJob}, Cause: cause}
	var holds bool
	switch eventKind(sc) {
	case JobRecovered:
		holds = StateOf(subject) == nil && !accountOf(sc).Has(job)
	case JobOverdue:
		holds = IsOverdue(subject)
	default:
		alert.Machines = accountOf(sc).Machines(job)
		holds = len(alert.Machines) > 0
		if id, up := a.state.directory.UpByName(eventVariable(run.Spec, EnvEventNodes)); up && slices.Contains(alert.Machines, incident.WholeJob) {
			cause.RanOn = uint64(id)
		}
	}
	if !holds || eventVariable(run.Spec, EnvEventKind) != eventKind(sc) || !maySend(sc, cause) {
		return nil
	}
	return alert
}

// eventVariable returns the value of a variable that an event has given to a task, or "".
func eventVariable(spec *wire.Spec, name string) string {
	for _, variable := range slices.Backward(spec.Env) {
		if value, ok := strings.CutPrefix(variable, name+"="); ok {
			return value
		}
	}
	return ""
}

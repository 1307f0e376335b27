package ledger

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file makes the tasks of alerts, and reports their ends and all newer news to the schedules'
// outboxes. The leader's Release starts the repetitions. Below core.FeaturesOwedAlerts, outboxes are empty.

// Limits of incident.Outbox.Size. An alert beyond them is tried once.
const (
	maxOwed      = 2 * MaxSchedules // for one schedule
	maxOwedTotal = 8 * MaxSchedules // for all together
	reservedOwed = 8                // for each schedule, whatever the others owe
)

func (a alerts) owes() bool { return a.state.features >= core.FeaturesOwedAlerts }

func (a alerts) followsState() bool { return a.state.features >= core.FeaturesTrueAlerts }

// ignoresNews reports whether a schedule is paused and drops its alerts, instead of sending them after the pause.
func (a alerts) ignoresNews(sc *wire.Schedule) bool { return sc.Paused && !a.followsState() }

func outboxOf(sc *wire.Schedule) incident.Outbox { return sc.GetOwed() }

// isAlertSchedule reports whether a schedule, which may be nil, waits for a change in the state of jobs.
func isAlertSchedule(sc *wire.Schedule) bool {
	kind := eventKind(sc)
	return kind == JobFailing || kind == JobOverdue || kind == JobRecovered
}

// setOutbox replaces the outbox of the schedule at an index.
func (a alerts) setOutbox(i int, outbox incident.Outbox) {
	if slices.Equal(outbox, outboxOf(a.state.schedules[i])) {
		return
	}
	sc := proto.CloneOf(a.state.schedules[i])
	sc.Owed = outbox
	a.state.schedules[i] = sc
}

// newAlert returns the alert about an event of a job as a whole.
func newAlert(o *Outcome, ev jobEvent) *wire.OwedAlert {
	return &wire.OwedAlert{
		Job:      uint64(ev.job()),
		Machines: []uint64{incident.WholeJob},
		Cause: &wire.AlertCause{
			Subject:    ev.Subject,
			Detail:     shortened(ev.Detail),
			Schedule:   ev.schedule,
			TaskName:   ev.task,
			Chain:      ev.chain,
			Origin:     o.origin,
			ByNonAdmin: o.byNonAdmin || !ByAdmin(ev.spec),
		},
	}
}

// send tries an alert of the schedule at an index, in the place of the one that waits for the same job.
// It returns the ID of the task, or nil if none was made.
func (a alerts) send(o *Outcome, i int, alert *wire.OwedAlert, ev jobEvent, env ...string) []byte {
	s := a.state
	job := incident.Job(alert.Job)
	var task []byte
	if !s.schedules[i].Paused {
		hasOwner := audience{s}.enabled() && job != incident.JobOf(ev.schedule, ev.task)
		if hasOwner { // the name in the task's variables does not identify the job
			o.aboutJob = alert.Job
		}
		task = s.answerJobWith(o, s.schedules[i], ev, env...)
		o.aboutJob = 0
	}
	sc := s.schedules[i]
	if !a.owes() || !maySend(sc, alert.Cause) {
		return task
	}
	old := outboxOf(sc)
	outbox := old.Remove(old.Waiting(job))
	if sc.Paused {
		outbox = outbox.Hold(alert, s.wall)
	} else {
		outbox = outbox.Tried(alert, task, s.wall)
	}
	if a.hasRoom(old, outbox) {
		a.setOutbox(i, outbox)
	} else {
		why := "too many alerts are unsent: if the one about " + oneLine(cmp.Or(ev.schedule, ev.task)) + " fails, it is not repeated"
		o.Events = append(o.Events, Event{"schedule-skipped", sc.Name, why})
	}
	return task
}

// maySend reports whether an event can ever start a task of a schedule.
func maySend(sc *wire.Schedule, cause *wire.AlertCause) bool {
	loops := slices.Contains(cause.Chain, sc.Name) || len(cause.Chain) >= maxChain
	denied := cause.ByNonAdmin && Closed(sc.Spec)
	return !loops && !denied
}

// hasRoom reports whether a schedule's outbox may change from old to next.
func (a alerts) hasRoom(old, next incident.Outbox) bool {
	if next.Size() <= max(reservedOwed, old.Size()) {
		return true
	}
	total := next.Size() - old.Size()
	for _, sc := range a.state.schedules {
		total += outboxOf(sc).Size()
	}
	return next.Size() <= maxOwed && total <= maxOwedTotal
}

// nextOf returns the alert that a schedule repeats next, and when, or nil.
func (a alerts) nextOf(sc *wire.Schedule) (*wire.OwedAlert, int64) {
	s := a.state
	if len(sc.Owed) == 0 || sc.Paused || s.paused {
		return nil, 0
	}
	if overlapOf(s, sc, false).whole { // the try would be skipped
		return nil, 0
	}
	return outboxOf(sc).Next(s.wall)
}

// nextDue returns when the next alert is to be repeated, or 0.
func (a alerts) nextDue() (nanos int64) {
	for _, sc := range a.state.schedules {
		if alert, at := a.nextOf(sc); alert != nil {
			nanos = min(at, cmp.Or(nanos, at))
		}
	}
	return nanos
}

// repeatDue repeats the alerts whose pause is over, as far as one command may make tasks.
func (a alerts) repeatDue(o *Outcome) {
	s := a.state
	for i, sc := range s.schedules { // a record may be replaced meanwhile, and none is added
		for range sc.Owed {
			alert, at := a.nextOf(s.schedules[i])
			if alert == nil || at > s.wall || o.made >= maxMade {
				break
			}
			a.repeat(o, i, alert)
		}
	}
}

// repeat makes the next try of an alert of the schedule at an index.
func (a alerts) repeat(o *Outcome, i int, alert *wire.OwedAlert) {
	sc := a.state.schedules[i]
	cause := alert.Cause
	// The job's spec is not kept. What matters about its owner is in cause.ByNonAdmin.
	ev := jobEvent{
		Event:    Event{eventKind(sc), cause.Subject, cause.Detail},
		schedule: cause.Schedule,
		task:     cause.TaskName,
		spec:     sc.Spec,
		chain:    cause.Chain,
	}
	o.origin = cause.Origin
	o.byNonAdmin = cause.ByNonAdmin
	if alert.Failures > 0 { // otherwise a pause has held up its first try
		o.repeating = sc.Name
	}
	if !WaitsForFailing(sc) {
		a.send(o, i, alert, ev)
	} else if task := a.sendFailing(o, i, alert, ev, nil); task != nil {
		a.setAccount(i, accountOf(a.state.schedules[i]).Report(incident.Job(alert.Job), alert.Machines, task))
	}
	o.origin = ""
	o.byNonAdmin = false
	o.repeating = ""
}

// isRepetition reports whether a run of sc, which may be nil, is a further try of an alert. Its failure
// starts neither --on-failure nor failed:NAME, or a broken channel would flood those.
func isRepetition(sc *wire.Schedule, run *wire.Task) bool {
	return outboxOf(sc).SentBy(run.Id).GetFailures() > 0
}

// resultOf returns what the end of a run means for the alert that it was to send.
func (a alerts) resultOf(sc *wire.Schedule, run *wire.Task) incident.Result {
	awaitedRetry := run.Failures > 0 && run.NotBeforeNanos != 0 || run.CutShort != ""
	interrupted := run.Status == Cancelled && run.Reason == reasonInterrupted
	switch {
	case interrupted && a.tellsRealFailures():
		return incident.FailedOnce // a shutdown or a drain has ended it, and no person
	case run.Status == Cancelled && awaitedRetry && isSuperseded(run, sc):
		return incident.Failed // the new command sends it
	case run.Status == Cancelled && (saysNotRepeated(run.Reason) || saysMoved(run.Reason)):
		return incident.Failed // the new definition sends it
	case run.Status == Succeeded || run.Status == Cancelled:
		return incident.Settled
	case a.tellsRealFailures() && !isSuperseded(run, sc) && a.lacksOnlyCancelled(run):
		return incident.Settled
	case !run.Spec.Once:
		return incident.Failed
	case run.Status == Unknown:
		return incident.Settled
	case a.followsState() && !a.hasStarted(run):
		return incident.Failed
	}
	return incident.FailedOnce
}

// lacksOnlyCancelled reports whether a run has failed only because a person has cancelled some of its elements.
func (a alerts) lacksOnlyCancelled(run *wire.Task) bool {
	if len(run.Missing) > 0 && !run.Spec.SkipDown {
		return false
	}
	found := false
	for _, e := range a.state.Elements(core.TaskID(run.Id)) {
		if isFailure(e, a.state.features) || saysMoved(e.Reason) {
			return false
		}
		found = found || e.Status == Cancelled
	}
	return found
}

// hasStarted reports whether the command of an ended run may have started anywhere.
func (a alerts) hasStarted(run *wire.Task) bool {
	return slices.ContainsFunc(append(a.state.Elements(core.TaskID(run.Id)), run), func(t *wire.Task) bool {
		return t.Status == Unknown || a.state.countsAsRun(t)
	})
}

// jobDue lets the alerts with --once about a job be repeated.
func (a alerts) jobDue(job incident.Job) {
	for i, sc := range a.state.schedules {
		if len(sc.Owed) > 0 {
			a.setOutbox(i, outboxOf(sc).JobDue(job))
		}
	}
}

// cancelStale cancels the queued tasks of a schedule's stale alerts. A first attempt is spared for
// a while, so that a short incident is reported, too, unless no machine can run it.
func (a alerts) cancelStale(o *Outcome, i int) {
	s := a.state
	for _, alert := range s.schedules[i].Owed {
		if !incident.IsStale(alert) {
			continue
		}
		run := s.lookup(alert.Task)
		if run == nil || run.status() != Queued || isParent(run.task) {
			continue
		}
		stranded := s.wall-max(run.task.SubmittedNanos, run.task.NotBeforeNanos) >= int64(strandedAfter)
		hasFailed := alert.Failures > 0 || run.task.Failures > 0
		if stranded || hasFailed || !a.hasMachine(run.task.Spec) {
			Runs{s}.cancel(o, []*entry{run}, reasonStaleAlert)
		}
	}
}

// hasMachine reports whether a machine that may run an alert is up.
func (a alerts) hasMachine(spec *wire.Spec) bool {
	for _, m := range a.state.directory.All() {
		if m.State == directory.Up && Objection(spec, m) == "" {
			return true
		}
	}
	return false
}

// inherit gives the new definition of a schedule, which is not stored yet, the account of the old one, and
// those of its alerts that it still waits for.
func (a alerts) inherit(sc, old *wire.Schedule) {
	if eventKind(sc) == eventKind(old) {
		sc.Reports = old.Reports
	}
	kind, names, _ := strings.Cut(sc.Event, ":")
	if kind != eventKind(old) || !SameOwner(sc.Spec, old.Spec) && !a.state.reclaims(sc, old) {
		return
	}
	for _, alert := range old.Owed {
		awaited := listHas(names, AnyJob) || listHas(names, alert.Cause.Schedule) || listHas(names, alert.Cause.TaskName)
		if awaited && maySend(sc, alert.Cause) {
			sc.Owed = append(sc.Owed, alert)
		}
	}
	if a.followsState() { // the new definition may fix what made the alert fail
		sc.Owed = outboxOf(sc).Hasten(a.state.wall)
	}
}

// settle records the end of a task in the outbox and the account of its schedule, if it is an alert. What it
// has failed to send counts as unreported again.
func (a alerts) settle(t *wire.Task) {
	s := a.state
	if i, known := s.findSchedule(t.Schedule); known {
		sc := s.schedules[i]
		a.setOutbox(i, outboxOf(sc).Ended(t.Id, a.resultOf(sc, t), s.wall))
		a.keepLastWord(i, outboxOf(sc).SentBy(t.Id), t)
		if t.Status != Succeeded {
			oldRules(s).withdrawOldReports(i, t)
			a.setAccount(i, accountOf(s.schedules[i]).Withdraw(t.Id))
		}
	}
	a.releaseCorrections(t)
}

// sameChannel reports whether an alert schedule would report on another one that sends in the same way.
// That report could arrive only when it is no longer true.
func (a alerts) sameChannel(sc *wire.Schedule, job string) bool {
	if !a.owes() || !isAlertSchedule(sc) {
		return false
	}
	other, _ := a.state.Schedule(job)
	return isAlertSchedule(other) && sameWork(sc.Spec, other.Spec) && !audience(a).apart(sc.Spec, other.Spec)
}

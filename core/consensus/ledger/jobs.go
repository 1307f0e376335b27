package ledger

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file keeps the present state of each schedule: its last runs, and whether it is failing
// or overdue. The state changes only with a log entry, so each change is one event for the
// whole cluster.

// KeepRuns is how many ended runs a schedule remembers.
const KeepRuns = 20

// Events of a schedule that another schedule can wait for, as overdue:NAME and recovered:NAME.
const (
	JobOverdue   = "overdue"   // it has not succeeded within the time that it states
	JobRecovered = "recovered" // it has succeeded after a failure, or after it was overdue
)

// AnyJob in the place of a name stands for every schedule, and for every task that a member's
// hb.toml defines.
const AnyJob = "*"

// Kinds of events that report a change in the state of a schedule, which is their subject.
const (
	ScheduleFailed    = "schedule-failed" // only the first failure after a success
	ScheduleOverdue   = "schedule-overdue"
	ScheduleRecovered = "schedule-recovered"
)

// OverdueAt returns the Unix time, in nanoseconds, from which a schedule is overdue unless it
// succeeds before. It returns false if the schedule states no such time.
func OverdueAt(sc *wire.Schedule) (int64, bool) {
	since := max(sc.SucceededNanos, sc.WatchedNanos)
	at := since + sc.OverdueAfterNanos
	return at, sc.OverdueAfterNanos > 0 && at > since
}

// NeedsJobState reports whether a definition uses something of core.FeaturesJobState.
func NeedsJobState(sc *wire.Schedule) bool {
	kind, names, _ := strings.Cut(sc.Event, ":")
	return watchesState(sc) || (kind == EndFailed || kind == EndSucceeded) && slices.Contains(strings.Split(names, ","), AnyJob)
}

// watchesState reports whether a definition is one that older members refuse. They accept
// AnyJob, as a name.
func watchesState(sc *wire.Schedule) bool {
	kind, _, _ := strings.Cut(sc.Event, ":")
	return sc.OverdueAfterNanos != 0 || kind == JobOverdue || kind == JobRecovered
}

// inheritState gives a new definition the state of the one that it replaces, if any. A
// replacement does not restart the time within which the schedule must succeed.
func inheritState(sc, old *wire.Schedule, wall int64) {
	sc.Runs, sc.SucceededNanos, sc.Failing = old.GetRuns(), old.GetSucceededNanos(), old.GetFailing()
	sc.FailingByNonAdmin = old.GetFailingByNonAdmin()
	sc.FailingOn = old.GetFailingOn()
	sc.FailedOrder = old.GetFailedOrder()
	sc.SkippedNanos = old.GetSkippedNanos()
	sc.SkippedWhy = old.GetSkippedWhy()
	if eventKind(sc) == eventKind(old) {
		sc.Reports = old.GetReports()
	}
	if WaitsForFailing(sc) {
		sc.Incidents = old.GetIncidents()
	}
	if sc.OverdueAfterNanos == 0 {
		return
	}
	sc.WatchedNanos = cmp.Or(old.GetWatchedNanos(), wall)
	at, _ := OverdueAt(sc)
	sc.Overdue = old.GetOverdue() && at <= wall
	sc.Failing = sc.Failing || old.GetOverdue() && !sc.Overdue // the next success is still a recovery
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

// markOverdue records that a schedule has not succeeded in time. A paused one is overdue like
// any other: a forgotten pause is one of the reasons why a job does not run.
func (s *State) markOverdue(o *Outcome, c *wire.Fire) {
	sc := s.knownSchedule(o, c.Name)
	if sc == nil {
		return
	}
	if at, watched := OverdueAt(sc); !watched || sc.Overdue || s.wall < at {
		o.Verdict = refuse(core.CodeNo, "schedule %q has not become overdue", sc.Name)
		return
	}
	sc = proto.CloneOf(sc)
	sc.Overdue = true
	s.keepSchedule(sc)
	detail := "no success for " + core.FormatDuration(time.Duration(sc.OverdueAfterNanos))
	if why := overdueReason(s, sc); why != "" {
		detail += ": " + why
	}
	o.Events = append(o.Events, Event{ScheduleOverdue, sc.Name, detail})
	alerts{s}.overdue(o, sc, detail)
}

// overdueReason returns why a schedule has not succeeded, as far as the ledger shows it.
func overdueReason(s *State, sc *wire.Schedule) string {
	last := s.lookup(sc.Task)
	switch {
	case sc.Paused:
		return "it is paused"
	case Runs{s}.onlyWaits(last):
		return "its last run waits for its --jitter or --retry-delay"
	case sc.BusyOn != "":
		return "it is still busy on " + sc.BusyOn
	case last != nil && !IsFinal(last.status()):
		return "its last task is " + last.status()
	case sc.Failing:
		return "its last run failed"
	}
	return ""
}

// noteRun adds an ended task to the runs of its schedule, and reports a change of state.
// Recovered is the result of showsRecovery.
func (s *State) noteRun(o *Outcome, t *wire.Task, recovered bool) {
	old, known := s.Schedule(t.Schedule)
	if !known || s.features < core.FeaturesJobState {
		return
	}
	sc := proto.CloneOf(old)
	sc.Runs = append(sc.Runs[max(0, len(sc.Runs)+1-KeepRuns):], s.runOf(t))
	if slices.Equal(sc.BusyRun, t.Id) {
		sc.BusyRun, sc.BusyOn = nil, ""
	}
	if succeededEverywhere(t) {
		sc.SucceededNanos = s.wall
		sc.Overdue = false
		o.InTime = o.InTime || old.Overdue
	}
	if recovered {
		clearFailing(sc)
	} else {
		sc.FailingOn = alerts{s}.failingOn(sc, t)
	}
	a := alerts{s}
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
func (a alerts) markFailing(o *Outcome, sc *wire.Schedule, t *wire.Task) {
	if !sc.Failing {
		o.Events = append(o.Events, Event{ScheduleFailed, sc.Name, endDetail(t) + ", task " + core.TaskID(t.Id).String()})
	}
	provenance(a).noteFailure(sc, isTainted(t))
	sc.Failing = true
	a.noteFailedOrder(sc, orderOf(t, sc))
}

// runOf returns what a schedule remembers of an ended task.
func (s *State) runOf(t *wire.Task) *wire.LastEnd {
	run := &wire.LastEnd{Task: t.Id, Status: t.Status, Exit: cmp.Or(t.Result.GetExit(), t.Worst), Nanos: t.EndedNanos, Reason: s.unreachedReason(t)}
	if t.Elements > 0 {
		run.TookNanos = max(0, t.EndedNanos-t.SubmittedNanos)
	} else if n := len(t.Attempts); n > 0 {
		run.Member = s.directory.NameOf(core.NodeID(t.Attempts[n-1].Node))
		run.TookNanos = max(0, t.Result.GetEndedNanos()-t.Result.GetStartedNanos())
	}
	return run
}

// unreachedReason returns the reason of a run for all members that has failed although none of its
// commands has, or "".
func (s *State) unreachedReason(t *wire.Task) string {
	if t.Status != Failed || !t.Spec.All || t.Failed > 0 || s.features < core.FeaturesChanges {
		return ""
	}
	return shortened(t.Reason)
}

// endDetail returns how a task has ended, like "failed: exit 3".
func endDetail(t *wire.Task) string { return strings.TrimSuffix(t.Status+": "+t.Reason, ": ") }

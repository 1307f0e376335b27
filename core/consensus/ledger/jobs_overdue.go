package ledger

import (
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/wire"
)

// A schedule with OverdueAfterNanos is overdue when it has not succeeded for so long. The leader's timetable
// watches the time, and proposes a Fire with Overdue.

// IsOverdue reports whether the log has said that a schedule, which may be nil, is overdue.
func IsOverdue(sc *wire.Schedule) bool { return sc.GetOverdue() || jobstate.IsOverdue(sc.GetState()) }

// OverdueAt returns the Unix time, in nanoseconds, from which a schedule is overdue unless it
// succeeds before. It returns false if the schedule states no such time.
func OverdueAt(sc *wire.Schedule) (int64, bool) {
	since := max(sc.SucceededNanos, sc.WatchedNanos)
	at := since + sc.OverdueAfterNanos
	return at, sc.OverdueAfterNanos > 0 && at > since
}

// markOverdue records that a schedule has not succeeded in time. A paused one is overdue like
// any other: a forgotten pause is one of the reasons why a job does not run.
func (s *State) markOverdue(o *Outcome, c *wire.Fire) {
	sc := s.knownSchedule(o, c.Name)
	if sc == nil {
		return
	}
	if at, watched := OverdueAt(sc); !watched || IsOverdue(sc) || s.wall < at {
		o.Verdict = refuse(core.CodeNo, "schedule %q has not become overdue", sc.Name)
		return
	}
	detail := "no success for " + core.FormatDuration(time.Duration(sc.OverdueAfterNanos))
	if why := overdueReason(s, sc); why != "" {
		detail += ": " + why
	}
	o.Events = append(o.Events, Event{ScheduleOverdue, sc.Name, detail})
	if !s.keepsProblems() {
		oldRules(s).overdue(o, sc, detail)
		return
	}
	jobs{s}.change(o, &wire.Task{Schedule: sc.Name, Spec: sc.Spec}, jobstate.News{Overdue: true})
	alerts{s}.tellOverdue(o, sc, detail)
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
	case jobstate.IsFailing(StateOf(sc)):
		return "its last run failed"
	}
	return ""
}

package ledger

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file decides what counts as a failure.

// reasonInterrupted is the reason of a task that may not run again, and that its member
// ended in order to shut down or to be drained.
const reasonInterrupted = "ended by its member"

// strandedAfter is how long a schedule must have been without a result before a run that waits
// for a member counts as missed. A restart of the member takes less.
const strandedAfter = time.Minute

// isFailure reports whether the end of a task starts its hook and the schedules for failed:NAME.
// A cancelled task does so only if hb itself cut it short.
func isFailure(t *wire.Task, level core.Features) bool {
	if t.Status != Cancelled {
		return t.Status != Succeeded
	}
	if saysNotRepeated(t.Reason) {
		return true
	}
	return level >= core.FeaturesAlarms && (t.Reason == reasonInterrupted || t.Reason == reasonCancelledByRestore)
}

// markMissed records that it is too late for a run of a schedule.
func (s *State) markMissed(o *Outcome, c *wire.Fire) {
	sc := s.knownSchedule(o, c.Name)
	if sc == nil {
		return
	}
	if c.Order != sc.Order || sc.Paused || c.AtNanos <= sc.LastNanos || c.AtNanos == sc.MissedNanos {
		o.Verdict = refuse(core.CodeNo, "schedule %q has not missed %d", sc.Name, c.AtNanos)
		return
	}
	why := "it is too late for the run of " + core.Stamp(c.AtNanos)
	sc = proto.CloneOf(sc)
	noteSkip(s, sc, why)
	s.keepSchedule(sc)
	s.miss(o, sc.Name, c.AtNanos, nil, why)
}

// stillWaits reports whether the last task of a schedule still waits to start, other than for its delay,
// after strandedAfter. With OverdueAfterNanos it never does: that states how long it may wait.
func (r Runs) stillWaits(sc *wire.Schedule) bool {
	last, wall := r.Of.lookup(sc.Task), r.Of.wall
	if r.onlyWaits(last) {
		return false
	}
	return last != nil && (last.status() == Queued || last.status() == Running && last.out == 0) &&
		sc.OverdueAfterNanos == 0 && wall-lastResultAt(sc) >= int64(strandedAfter)
}

// lastResultAt returns when a task of a schedule last ended, or when it was set if that is later.
func lastResultAt(sc *wire.Schedule) int64 { return max(sc.SetNanos, sc.Ended.GetNanos()) }

// miss reports a run that could not start as a failure. Until a task of the schedule has ended, further
// misses fire only the alerts that have not reported the incident, so one outage raises one alarm. The
// alarms get a task ID as always, but no record has it.
func (s *State) miss(o *Outcome, name string, at int64, chain []string, why string) {
	if s.features < core.FeaturesAlarms {
		return
	}
	old, _ := s.Schedule(name)
	sc := proto.CloneOf(old)
	before := o.byNonAdmin
	defer func() { o.byNonAdmin = before }()
	o.byNonAdmin = before || provenance{s}.userCausedMiss(sc)
	provenance{s}.noteFailure(sc, o.byNonAdmin || !ByAdmin(sc.Spec))
	sc.MissedNanos, sc.Failing = at, true
	s.keepSchedule(sc)
	alerts{s}.jobDue(incident.JobOf(name, ""))
	again := old.Failing && lastResultAt(old) <= old.MissedNanos && old.MissedNanos <= s.wall
	if again && (!alerts{s}.owes() || isAlertSchedule(sc)) { // alerts that cannot start would fire each other
		return
	}
	o.made++
	id := scheduledID(s.wall/1e6, fmt.Sprintf("%s\x00missed\x00%d\x00%d", name, o.Fence, o.made))
	id = derivedIDs{s}.forRun(id, sc.Spec)
	t := &wire.Task{
		Id: id[:], Spec: sc.Spec, Schedule: name, Status: Failed, Reason: notStarted + ": " + why,
		Order: madeByEvent + o.made, Chain: s.chain(chain, sc), By: sc.By, Origin: o.origin,
		ByNonAdmin: s.byNonAdmin(sc.Spec, o.byNonAdmin),
	}
	if !old.Failing {
		o.Events = append(o.Events, Event{ScheduleFailed, name, endDetail(t)})
	}
	if again {
		alerts{s}.failed(o, t)
		return
	}
	s.afterFailure(o, t)
	s.answerFailure(o, t)
}

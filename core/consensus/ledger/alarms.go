package ledger

import (
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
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
	s.miss(o, sc.Name, absentRun{at: c.AtNanos, why: why})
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

// An absentRun is a run of a schedule that could not start.
type absentRun struct {
	at      int64 // when it was due
	why     string
	chain   []string // the schedules that led to it
	dropped bool     // it will never start, so the success of an older run is no recovery
}

// miss reports a run that could not start as a failure.
func (s *State) miss(o *Outcome, name string, run absentRun) {
	if s.features < core.FeaturesAlarms {
		return
	}
	sc, _ := s.Schedule(name)
	before := o.byNonAdmin
	o.byNonAdmin = before || provenance{s}.userCausedMiss(sc)
	if s.keepsProblems() {
		jobs{s}.missed(o, sc, run)
	} else {
		oldRules(s).miss(o, sc, run.at, run.chain, run.why)
	}
	o.byNonAdmin = before
}

// missedLast reports whether a schedule has missed a run since a task of it last ended.
func (s *State) missedLast(sc *wire.Schedule) bool {
	return lastResultAt(sc) <= sc.MissedNanos && sc.MissedNanos <= s.wall
}

// missedRun returns the record that alarms receive for a run that could not start. It has an ID like any
// other, but is never stored.
func (s *State) missedRun(o *Outcome, sc *wire.Schedule, chain []string, why string) *wire.Task {
	o.made++
	id := scheduledID(s.wall/1e6, fmt.Sprintf("%s\x00missed\x00%d\x00%d", sc.Name, o.Fence, o.made))
	id = derivedIDs{s}.forRun(id, sc.Spec)
	return &wire.Task{
		Id: id[:], Spec: sc.Spec, Schedule: sc.Name, Status: Failed, Reason: notStarted + ": " + why,
		Order: madeByEvent + o.made, Chain: s.chain(chain, sc), By: sc.By, Origin: o.origin,
		ByNonAdmin: s.byNonAdmin(sc.Spec, o.byNonAdmin),
	}
}

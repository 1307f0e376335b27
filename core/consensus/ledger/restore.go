package ledger

import (
	"math"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/text/cron"
	"hb/core/wire"
)

// A restored or recovered ledger lacks whatever was committed after its last entry.
// A task that waits here may have run there. This file keeps the tasks that run at
// most once from running again, and revoked join tokens from working again.

const (
	reasonMayHaveRun         = "it may have run after the state that the cluster was restored from"
	reasonCancelledByRestore = Cancelled + ": " + reasonMayHaveRun
)

// RevokeAllTokens revokes the join tokens, because a lost part of the log may have revoked any of
// them, or used it up.
func RevokeAllTokens(s *State) { s.authority.RevokeAllTokens() }

// MayHaveRun returns the open --once tasks that a lost part of the log may have started
// before the Unix time now, in nanoseconds, in the order of their submits. Elements
// are not listed.
func (s *State) MayHaveRun(now int64) (tasks []*wire.Task) {
	if now < s.wall {
		now = math.MaxInt64 // one of the two clocks is wrong, so no time proves anything
	}
	notYet := map[core.TaskID]bool{}
	for _, t := range s.OpenTasks() {
		waits := t.Held && t.Spec.AtNanos > now
		for id := range prerequisites(t.Spec) {
			// A task that was cancelled ends early, and what follows its end then starts.
			waits = waits || t.Held && notYet[core.TaskID(id)] && len(t.Spec.AfterEnded) == 0
		}
		if notYet[core.TaskID(t.Id)] = waits; !waits && t.Spec.Once {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// OpenTasks returns the tasks that have not ended, without elements, in the order of
// their submits.
func (s *State) OpenTasks() (tasks []*wire.Task) {
	for e := range s.tasks.all.each() {
		if e.past == nil && e.task.N == 0 {
			tasks = append(tasks, e.task)
		}
	}
	return tasks
}

// FiresOnce reports whether the tasks of a schedule run at most once.
func (s *State) FiresOnce(sc *wire.Schedule) bool { return s.AtMostOnce(sc.Spec).Once }

// EndMayHaveRun ends the tasks of MayHaveRun as unknown, and has schedules with --once
// skip the times up to now. Call it after Begin.
func (s *State) EndMayHaveRun(now int64) {
	doubtful := s.MayHaveRun(now)
	s.wall = max(s.wall, now)
	o := &Outcome{Fence: core.NewFence(s.applied, 0)}
	for _, t := range doubtful {
		switch e := s.tasks.taskOf(t); {
		case t.Held:
			ended := revise(t)
			ended.Held, ended.Elements = false, 0
			s.end(o, e, ended, Unknown, reasonMayHaveRun, nil)
		case isParent(t):
			s.endElementsUnknown(o, e)
		default:
			s.endUnknown(o, e)
		}
	}
	s.followEnds(o)
	clear(s.tasks.fresh)
	for _, sc := range s.Schedules() {
		if sc.Cron != "" && s.FiresOnce(sc) && sc.LastNanos < s.wall {
			sc = proto.CloneOf(sc)
			countLostRuns(s, sc)
			sc.LastNanos = s.wall
			s.keepSchedule(sc)
		}
	}
}

// countLostRuns counts in sc, the next record of a schedule, the times that a restore skips. One machine
// restores the state for all, so its rules for time zones may decide.
func countLostRuns(s *State, sc *wire.Schedule) {
	const maxCounted = 10_000
	line, err := cron.Parse(sc.Cron, sc.Zone, cron.Reading(sc.Reading))
	if err != nil || sc.Paused || s.features < core.FeaturesSkipReasons {
		return
	}
	if _, earlier, due := line.Last(sc.LastNanos, s.wall, maxCounted); due {
		sc.Skipped += uint64(earlier) + 1
		noteSkip(s, sc, reasonMayHaveRun)
	}
}

// endUnknown ends a task or an element that is queued or granted. A grant under a key
// is cancelled instead: it must keep the key until its lease is over.
func (s *State) endUnknown(o *Outcome, e *entry) {
	switch t := e.task; {
	case t.Status == Queued:
		s.end(o, e, revise(t), Unknown, reasonMayHaveRun, nil)
	case t.Status == Cancelling:
	case t.Spec.Leased():
		t = revise(t)
		t.Status, t.Reason = Cancelling, reasonCancelledByRestore
		s.replace(o, e, t)
	default:
		s.end(o, e, closeAttempt(t, Requeued, nil), Unknown, reasonMayHaveRun, nil)
	}
}

// endElementsUnknown ends all open elements of a task, also those beyond its window.
func (s *State) endElementsUnknown(o *Outcome, parent *entry) {
	p := revise(parent.task)
	for p.Spec.Items != nil && p.Status != Cancelling && !gaveUp(p) && p.Elements < p.Spec.Array {
		p.Elements++
		s.addElement(o, p, p.Elements, 0, s.wall)
	}
	for _, e := range s.tasks.queuedOf(parent) {
		t := revise(e.task)
		s.seal(o, t, Unknown, reasonMayHaveRun, nil)
		s.tasks.set(e, t)
		count(p, t)
	}
	s.endParent(o, parent, p)
	for _, e := range s.tasks.assignedOf(parent) {
		s.endUnknown(o, e)
	}
}

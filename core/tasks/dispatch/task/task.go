// Package task describes a queued task to the other packages of the dispatcher: whose it is, in which
// lane it stands, and what its earlier attempts have shown. It holds no state.
package task

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/estimate"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// maxTried is how many machines Info.Tried lists at most.
const maxTried = 16

// PriorityWorth is the head start that each level of priority gives a task.
const PriorityWorth = 10 * time.Minute

// HeadStart returns the head start for so many levels of priority.
func HeadStart(levels int32) time.Duration { return time.Duration(levels) * PriorityWorth }

// An Info holds the facts about a task that do not change while it waits.
type Info struct {
	ID core.TaskID
	// Order tells a task from an earlier one with the same ID.
	Order uint64
	Spec  *wire.Spec
	// Since is when this leader has queued the task. ReadyAt is the same by the log, in Unix nanoseconds.
	Since   core.Instant
	ReadyAt int64
	// YieldsSince is when the task began to yield to higher priorities.
	// It equals Since unless the task was given back.
	YieldsSince core.Instant
	// Schedule and Origin are as in wire.Task.
	Schedule, Origin string

	// An element has a parent and a number, and with --all a target machine.
	Parent core.TaskID
	N      uint32
	Target core.NodeID

	// Key selects the estimate of the task's length, and Series the record of its failures.
	Key     estimate.Key
	Series  exclude.Job
	Payload Payload
	// Tried lists the machines that have had the task; see TriedOf.
	Tried    []core.NodeID
	Attempts int
	// Retried says that an attempt has failed, and Unstarted that the last one could not start.
	Retried, Unstarted bool
}

// Describe returns the facts about a task that waits since the given time. The task need not be in the ledger.
func Describe(l *ledger.State, t *wire.Task, since core.Instant) Info {
	info := Info{
		Order:       t.Order,
		Spec:        t.Spec,
		Since:       since,
		YieldsSince: since,
		ReadyAt:     ReadyAt(t),
		Schedule:    t.Schedule,
		Origin:      t.Origin,
		N:           t.N,
		Target:      core.NodeID(t.Target),
		Key:         KeyOf(t),
		Series:      SeriesOf(l, t),
		Payload:     PayloadOf(t),
		Tried:       TriedOf(t),
		Attempts:    len(t.Attempts),
		Retried:     t.Failures > 0,
	}
	copy(info.ID[:], t.Id)
	copy(info.Parent[:], t.Parent)
	if len(t.Attempts) > 0 {
		info.Unstarted = t.Attempts[len(t.Attempts)-1].Result.GetUnstarted()
	}
	return info
}

// Job returns the job to which the task belongs.
func (t *Info) Job() Job {
	return Job{User: UserOf(t.Spec), Parent: t.Parent, Schedule: t.Schedule, Origin: t.Origin}
}

// Pinned reports whether the task is for one machine only.
func (t *Info) Pinned() bool { return t.Spec.On != "" || t.Target != 0 }

// YieldsTo reports whether a task of the given priority still goes before this one. It does until
// this one has waited for as long as the difference is worth.
func (t *Info) YieldsTo(now core.Instant, priority int32) bool {
	return priority > t.Spec.Priority && now.Sub(t.YieldsSince) < HeadStart(priority-t.Spec.Priority)
}

// Seniority returns ReadyAt less the head start for the task's priority. The lowest goes first.
func (t *Info) Seniority() int64 { return t.ReadyAt - int64(HeadStart(t.Spec.Priority)) }

// Record returns the task's record, or nil unless the task is still queued.
func (t *Info) Record(l *ledger.State) *wire.Task {
	record := ledger.OpenTask(l, t.ID)
	if record.GetStatus() != ledger.Queued || record.Order != t.Order {
		return nil
	}
	return record
}

// ReadyAt returns when a task became ready to run, in Unix nanoseconds. That is the latest of its
// submission, the end of the tasks that it waited for, and its earliest start time.
func ReadyAt(t *wire.Task) int64 { return max(t.SubmittedNanos, t.ReleasedNanos, t.NotBeforeNanos) }

// KeyOf returns the key by which a task's length is estimated.
func KeyOf(t *wire.Task) estimate.Key {
	key := estimate.KeyOf(t.Spec)
	if size := t.Spec.LineWeight(t.N); size > 0 && !NeedsOrder(t.Spec) {
		return key.WithSize(size)
	}
	return key
}

// SeriesOf returns the job for which a task's failures count.
func SeriesOf(l *ledger.State, t *wire.Task) exclude.Job {
	job := exclude.Job{User: t.Spec.By, Name: t.Spec.Name, Schedule: t.Schedule}
	if len(t.Spec.Argv) > 0 {
		job.Program = t.Spec.Argv[0]
	}
	if t.N == 0 {
		return job
	}
	parent, _ := l.Task(core.TaskID(t.Parent))
	job.Schedule = parent.GetSchedule()
	if job.Schedule == "" {
		job.List = core.TaskID(t.Parent)
	}
	return job
}

// TriedOf returns the machines on which a task has failed or could not start, the latest first. For
// a task with files, it adds those that have given it back since.
func TriedOf(t *wire.Task) (tried []core.NodeID) {
	if t.Target != 0 || t.Spec.GetOn() != "" {
		return nil
	}
	failed := false
	for _, a := range slices.Backward(t.Attempts) {
		failed = failed || a.Outcome == ledger.Ended
		counts := a.Outcome == ledger.Ended || a.Result.GetUnstarted() || !failed && BringsFiles(t.Spec)
		if id := core.NodeID(a.Node); counts && len(tried) < maxTried && !slices.Contains(tried, id) {
			tried = append(tried, id)
		}
	}
	return tried
}

// WasGivenBack reports whether the last attempt of a queued task, which may be nil, has neither ended nor been lost.
func WasGivenBack(t *wire.Task) bool {
	if len(t.GetAttempts()) == 0 {
		return false
	}
	last := t.Attempts[len(t.Attempts)-1]
	return last.Result == nil && !last.Lost
}

// WasOnlyGivenBack reports whether a queued task has attempts, and each was given back before it started.
func WasOnlyGivenBack(t *wire.Task) bool {
	mayHaveRun := func(a *wire.Attempt) bool { return a.GivenBack == "" }
	return len(t.Attempts) > 0 && !slices.ContainsFunc(t.Attempts, mayHaveRun)
}

// IsAlarm reports whether a task is a failure hook, or belongs to a schedule that waits for a
// failure or a recovery.
func IsAlarm(l *ledger.State, t *wire.Task) bool {
	if t.N > 0 {
		t, _ = l.Task(core.TaskID(t.Parent))
	}
	if t.GetSchedule() == "" {
		return t.GetCause() != 0
	}
	sc, _ := l.Schedule(t.Schedule)
	return ledger.IsAlarmSchedule(sc)
}

package incident

import (
	"bytes"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

// The pause between two tries of an alert doubles from FirstPause to MaxPause.
const (
	FirstPause = 5 * time.Second
	MaxPause   = 15 * time.Minute
)

// A Result is how one try of an alert has ended.
type Result int

const (
	// Settled ends the alert: it was sent or cancelled, or it may have been sent and must not run twice.
	Settled Result = iota
	// Failed repeats the alert after a pause.
	Failed
	// FailedOnce repeats it after a pause, but not before its job has been due again.
	FailedOnce
)

// An Outbox lists the alerts that a schedule owes. Each has an open task, or waits for its next try.
// At most one waits for each job, so a channel that returns gets one message about that job.
type Outbox []*wire.OwedAlert

func waits(alert *wire.OwedAlert) bool { return len(alert.Task) == 0 }

// IsStale reports whether newer news has made an alert false while its task was open.
func IsStale(alert *wire.OwedAlert) bool { return alert != nil && len(alert.Machines) == 0 }

func (b Outbox) find(matches func(*wire.OwedAlert) bool) *wire.OwedAlert {
	if at := slices.IndexFunc(b, matches); at >= 0 {
		return b[at]
	}
	return nil
}

// Waiting returns the alert about a job that waits for its next try, or nil.
func (b Outbox) Waiting(job Job) *wire.OwedAlert {
	return b.find(func(alert *wire.OwedAlert) bool { return Job(alert.Job) == job && waits(alert) })
}

// SentBy returns the alert that the task with an ID is to send, or nil.
func (b Outbox) SentBy(task []byte) *wire.OwedAlert {
	return b.find(func(alert *wire.OwedAlert) bool { return bytes.Equal(alert.Task, task) })
}

// Covers reports whether the waiting alert about a job names all of the machines.
func (b Outbox) Covers(job Job, machines []uint64) bool {
	named := b.Waiting(job).GetMachines()
	return len(named) > 0 && len(Union(named, machines)) == len(named)
}

// Union returns the machines of two lists, sorted and without duplicates.
func Union(a, b []uint64) []uint64 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// Size returns how much room the alerts take, in units of an alert about a few machines.
func (b Outbox) Size() (size int) {
	const machinesPerUnit = 64
	for _, alert := range b {
		size += 1 + len(alert.Machines)/machinesPerUnit
	}
	return size
}

// Remove returns the outbox without an alert, which may be nil.
func (b Outbox) Remove(alert *wire.OwedAlert) Outbox {
	return slices.DeleteFunc(slices.Clone(b), func(other *wire.OwedAlert) bool { return other == alert })
}

// Tried adds an alert whose try has begun at the Unix time now, in nanoseconds. If no task could be made,
// task is nil, and the try has failed.
func (b Outbox) Tried(alert *wire.OwedAlert, task []byte, now int64) Outbox {
	if task == nil {
		return b.postpone(alert, Failed, now)
	}
	alert = proto.CloneOf(alert)
	alert.Task = task
	return append(slices.Clone(b), alert)
}

// Hold adds an alert that is due at the Unix time now, but whose schedule is paused.
func (b Outbox) Hold(alert *wire.OwedAlert, now int64) Outbox {
	alert = proto.CloneOf(alert)
	alert.DueNanos = now
	return append(slices.Clone(b), alert)
}

// Hasten makes all waiting alerts due at the Unix time now.
func (b Outbox) Hasten(now int64) Outbox {
	b = slices.Clone(b)
	for i, alert := range b {
		if waits(alert) {
			b[i] = proto.CloneOf(alert)
			b[i].DueNanos = now
			b[i].AwaitsJob = false
		}
	}
	return b
}

// Rename gives the alerts about one job to another. If an alert waits for each of them, that of the job to stays.
func (b Outbox) Rename(from, to Job) Outbox {
	if b.Waiting(to) != nil {
		b = b.Remove(b.Waiting(from))
	}
	b = slices.Clone(b)
	for i, alert := range b {
		if Job(alert.Job) == from {
			b[i] = proto.CloneOf(alert)
			b[i].Job = uint64(to)
		}
	}
	return b
}

// HasTrue reports whether any alert is still true.
func (b Outbox) HasTrue() bool {
	return slices.ContainsFunc(b, func(alert *wire.OwedAlert) bool { return !IsStale(alert) })
}

// RepeatAfter keeps a sent alert, to send it again if the given open task delivers an older alert after it.
func (b Outbox) RepeatAfter(alert *wire.OwedAlert, task []byte) Outbox {
	if b.Waiting(Job(alert.Job)) != nil {
		return b
	}
	return append(slices.Clone(b), &wire.OwedAlert{Job: alert.Job, Machines: alert.Machines, Cause: alert.Cause, AwaitsTask: task})
}

// Release ends the wait that RepeatAfter began for a task. If the task may have delivered its older alert, the
// kept alert is due at the Unix time now. Otherwise the kept alert is dropped.
func (b Outbox) Release(task []byte, delivered bool, now int64) Outbox {
	old := b.find(func(alert *wire.OwedAlert) bool { return bytes.Equal(alert.AwaitsTask, task) })
	switch {
	case old == nil:
		return b
	case !delivered:
		return b.Remove(old)
	}
	return append(b.Remove(old), &wire.OwedAlert{Job: old.Job, Machines: old.Machines, Cause: old.Cause, DueNanos: now})
}

// Ended records the result of a task, which need not be an alert.
func (b Outbox) Ended(task []byte, result Result, now int64) Outbox {
	alert := b.SentBy(task)
	switch {
	case alert == nil:
		return b
	case result == Settled || IsStale(alert):
		return b.Remove(alert)
	}
	return b.Remove(alert).postpone(alert, result, now)
}

// postpone adds an alert whose try has failed. It absorbs the one that waits for the same job, and takes its
// words if only those tell of a failed command.
func (b Outbox) postpone(alert *wire.OwedAlert, result Result, now int64) Outbox {
	other := b.Waiting(Job(alert.Job))
	cause := alert.Cause
	if cause.GetAway() && other != nil && !other.Cause.GetAway() {
		cause = other.Cause
	}
	const enoughDoublings = 16
	pause := min(MaxPause, FirstPause<<min(alert.Failures, enoughDoublings))
	return append(b.Remove(other), &wire.OwedAlert{
		Job:       alert.Job,
		Machines:  Union(alert.Machines, other.GetMachines()),
		Cause:     cause,
		Failures:  alert.Failures + 1,
		DueNanos:  now + int64(pause),
		AwaitsJob: result == FailedOnce,
	})
}

// JobDue records that a job has been due again.
func (b Outbox) JobDue(job Job) Outbox {
	old := b.Waiting(job)
	if !old.GetAwaitsJob() {
		return b
	}
	alert := proto.CloneOf(old)
	alert.AwaitsJob = false
	return append(b.Remove(old), alert)
}

// Next returns the alert that the clock repeats first, and when, or nil.
func (b Outbox) Next(now int64) (next *wire.OwedAlert, at int64) {
	for _, alert := range b {
		if !waits(alert) || alert.AwaitsJob || len(alert.AwaitsTask) > 0 {
			continue
		}
		due := alert.DueNanos
		if due > now+int64(2*MaxPause) { // the clock has been set back
			due = 1
		}
		if next == nil || due < at {
			next = alert
			at = due
		}
	}
	return next, at
}

// Drop removes what newer news has made false. An alert with an open task stays, as stale, until that ends.
func (b Outbox) Drop(isFalse func(job Job, machine uint64) bool) Outbox {
	var kept Outbox
	for _, alert := range b {
		job := Job(alert.Job)
		over := func(machine uint64) bool { return isFalse(job, machine) }
		if slices.ContainsFunc(alert.Machines, over) {
			alert = proto.CloneOf(alert)
			alert.Machines = slices.DeleteFunc(alert.Machines, over)
		}
		if !waits(alert) || !IsStale(alert) {
			kept = append(kept, alert)
		}
	}
	return kept
}

// DropJob is Drop for all alerts about a job.
func (b Outbox) DropJob(job Job) Outbox {
	return b.Drop(func(other Job, _ uint64) bool { return other == job })
}

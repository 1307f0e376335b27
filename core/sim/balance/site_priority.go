package balance

import (
	"math/rand/v2"
	"slices"
	"time"
)

// This file gives the jobs of a Site priorities, and judges whether they count.

// The priorities of jobs, as in wire.Spec.
const (
	lowPriority    = -1
	normalPriority = 0
	highPriority   = 1
)

// drawPriorities gives each job a priority. The tasks of a loop have the same.
func (s *Site) drawPriorities(r *rand.Rand) {
	byName := map[string]int{}
	for i := range s.jobs {
		j := &s.jobs[i]
		if _, isDrawn := byName[j.name]; !isDrawn {
			byName[j.name] = oneOf(r, lowPriority, normalPriority, normalPriority, highPriority)
		}
		j.priority = byName[j.name]
	}
}

// headStartOver returns what a job's priority is worth against that of another. It is negative if the other's is higher.
func (j *jobState) headStartOver(other *jobState) time.Duration {
	return time.Duration(j.priority-other.priority) * priorityHeadStart
}

// isAheadOf reports whether a job may go before another of the same queue, by its age or its priority.
func (j *jobState) isAheadOf(other *jobState) bool {
	return isSameQueue(j, other) && j.at <= other.at+max(0, j.headStartOver(other))
}

// outranks reports whether a job still goes before a waiting task because of its priority.
func (j *judge) outranks(job *jobState, w *wait) bool {
	return j.elapsed()-w.since < job.headStartOver(w.task.job)
}

// judgePriority judges the placing of a task by the wait of an older one of higher priority that needs only a slot.
func (j *judge) judgePriority(t *siteTask, w *wait) {
	job := w.task.job
	needsOnlyASlot := job.need == (demand{}) && job.exclusive == "" && w.task.bytes == 0
	goesFirst := job.at < t.job.at && j.elapsed()-t.job.at < job.headStartOver(t.job)
	if !needsOnlyASlot || !goesFirst || !job.allows(t.machine) {
		return
	}
	isInTheWay := func(other *wait) bool {
		if other == nil || other == w || !other.task.isWaiting() {
			return false
		}
		large := other.task.job
		// A machine that is kept for a large task takes tasks that are known to end in time, whatever their priority.
		mayBeKept := large.needsMoreThanASlot() && t.machine.mayBeKeptFor(other.task) && !j.outranks(job, other)
		return mayBeKept || large.priority < job.priority && large.isAheadOf(job)
	}
	if slices.ContainsFunc(j.waits, isInTheWay) {
		w.passed = 0
		return
	}
	if w.passed == 0 {
		w.passed = j.elapsed()
	}
	if waited := j.elapsed() - w.passed; waited > emptyAllowed+slack {
		j.find(rulePriority, "later tasks like %v have overtaken %v for %.0f s", t.job, job, waited.Seconds())
	}
}

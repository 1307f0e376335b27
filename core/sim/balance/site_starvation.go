package balance

import (
	"slices"
	"time"
)

// This file judges whether later tasks starve a task.

// A wait is the time for which a job has had waiting tasks, and no start.
type wait struct {
	task      *siteTask     // one of those that wait
	since     time.Duration // the job's submit, or its last start
	turn      time.Duration // since, or when an older task in its queue last started
	likeStart time.Duration // since, or when an older task of the same name and need last started
	excused   time.Duration // when it last had a reason not to start
	passed    time.Duration // since when later tasks of a lower priority overtake it; 0 if none has
	isBlocked bool          // it has such a reason now
	isPatient bool          // it has lacked more than free memory at some time
	overtakes int
	longest   time.Duration // the run time of the longest task that has overtaken it, and will end
}

// isSameQueue reports whether two jobs are single tasks of one user, which start in their order.
func isSameQueue(a, b *jobState) bool { return a.user == b.user && !a.isList && !b.isList }

// isBlocker reports whether a waiting task must wait for the end of another that is in its way.
func (w *wait) isBlocker(t *siteTask) bool {
	return t.placed <= w.since+time.Second || t.work == endless || t.job.isAheadOf(w.task.job)
}

// noteBlockers excuses the waits of the tasks that find no room beside their blockers.
func (j *judge) noteBlockers(waiting []*siteTask) {
	// To find the blockers is most of the judge's work, so it is done only if the answer may differ.
	isStale := j.blockersAt != j.changes
	for _, t := range waiting {
		w := j.waits[t.job.index]
		if w == nil {
			w = j.beginWait(t.job)
			isStale = true
		}
		w.task = t
		isStale = isStale || j.hasJustLasted(w, roomierWait) || j.hasJustLasted(w, priorityHeadStart) || j.hasJustLasted(w, 2*priorityHeadStart)
	}
	if isStale {
		j.findBlockers(waiting)
	}
	for _, t := range waiting {
		if w := j.waits[t.job.index]; w.isBlocked {
			w.excused = j.elapsed()
		}
	}
}

func (j *judge) beginWait(job *jobState) *wait {
	w := &wait{since: j.elapsed(), turn: j.elapsed(), likeStart: j.elapsed()}
	j.waits[job.index] = w
	if own := j.lastPlaced[job]; own != nil && own.machine != nil { // its list may wait for the room of that line
		j.noteLength(own, w)
	}
	return w
}

// hasJustLasted reports whether a wait has reached a length since the judge last looked.
func (j *judge) hasJustLasted(w *wait, length time.Duration) bool {
	over := j.elapsed() - w.since - length
	return over >= 0 && over < time.Second
}

// findBlockers sets isBlocked in the waits of the tasks.
func (j *judge) findBlockers(waiting []*siteTask) {
	j.blockersAt = j.changes
	oldest := j.oldestLarge(waiting)
	short := j.shortOfMemory(waiting)
	for _, t := range waiting {
		w := j.waits[t.job.index]
		hasRoom := func(m *machineState) bool {
			mustWait := j.hasRoomierMachine(t.job, m) && j.elapsed()-w.since < roomierWait
			if mustWait || m.mayBeFull(t) || !m.fits(t, m.usageOf(w.isBlocker)) {
				return false
			}
			goesBefore := func(large *wait) bool { return j.goesBefore(large, w) }
			return !slices.ContainsFunc(oldest[m], goesBefore) && !j.owesMemory(t, short[m])
		}
		holder := j.holderOf(t.job)
		w.isBlocked = holder != nil && w.isBlocker(holder) || !slices.ContainsFunc(j.machines, hasRoom)
	}
}

// goesBefore reports whether a machine may be kept for one waiting task, and from another.
func (j *judge) goesBefore(large, w *wait) bool {
	if large == w {
		return false
	}
	job := large.task.job
	isAheadByPriority := job.priority > w.task.job.priority && job.isAheadOf(w.task.job)
	return large.since <= w.turn || j.outranks(job, w) || isAheadByPriority
}

// shortOfMemory returns, for each machine, the waiting tasks that lack memory there, and for which it may be kept.
func (j *judge) shortOfMemory(waiting []*siteTask) map[*machineState][]*siteTask {
	short := map[*machineState][]*siteTask{}
	for _, m := range j.machines {
		used := m.usage()
		for _, t := range waiting {
			if !m.fitsMemory(t, used) && m.mayBeKeptFor(t) {
				short[m] = append(short[m], t)
			}
		}
	}
	return short
}

// owesMemory reports whether a machine may keep its memory from a task, because one of those that
// lack memory there is larger and goes before it.
func (j *judge) owesMemory(t *siteTask, short []*siteTask) bool {
	w := j.waits[t.job.index]
	return t.job.need.memory > 0 && slices.ContainsFunc(short, func(other *siteTask) bool {
		switch {
		case other.job.need.memory <= t.job.need.memory:
			return false
		case j.outranks(other.job, w):
			return true
		case isSameQueue(other.job, t.job):
			return other.job.at < t.job.at+max(0, other.job.headStartOver(t.job))
		}
		return j.waits[other.job.index].since <= w.turn
	})
}

// oldestLarge returns, for each machine, the longest wait at each priority of a task that needs more than its
// offer has left. The machine may be kept for that task, which is itself judged.
func (j *judge) oldestLarge(waiting []*siteTask) map[*machineState][]*wait {
	oldest := map[*machineState][]*wait{}
	for _, m := range j.machines {
		used := m.usage()
		for _, t := range waiting {
			lacksSlots := t.job.need.cpus > 1 && !m.fitsOffer(t, used)
			isLarge := lacksSlots || !m.offers(used.plus(t).demand)
			if !isLarge || !m.mayBeKeptFor(t) {
				continue
			}
			w := j.waits[t.job.index]
			i := slices.IndexFunc(oldest[m], func(other *wait) bool { return other.task.job.priority == t.job.priority })
			switch {
			case i < 0:
				oldest[m] = append(oldest[m], w)
			case w.since < oldest[m][i].since:
				oldest[m][i] = w
			}
		}
	}
	return oldest
}

// judgeOvertaking judges the placing of a task by the waits of all other jobs.
func (j *judge) judgeOvertaking(t *siteTask) {
	own := j.waits[t.job.index]
	hadWaited := own != nil && j.elapsed()-own.likeStart >= overtakenWaitOf(t.job)-time.Second // a wait is noticed up to a second late
	j.wentFirst[t] = hadWaited
	j.waits[t.job.index] = nil
	j.lastPlaced[t.job] = t
	for _, job := range j.jobs {
		w := j.waits[job.index]
		if w != nil && job.name == t.job.name && job.need == t.job.need && t.job.at <= job.at {
			w.likeStart = j.elapsed()
		}
		if w != nil && w.task.isWaiting() {
			j.judgePriority(t, w)
		}
		switch {
		case w == nil:
		case !w.task.isWaiting():
			j.waits[job.index] = nil
		case j.hasPrecedence(t, w):
			w.turn = j.elapsed()
			w.excused = j.elapsed()
			w.overtakes = 0
			if t.job.at > job.at {
				j.noteLength(t, w)
			}
		case j.outranks(t.job, w):
			w.excused = j.elapsed()
			j.noteLength(t, w)
		case hadWaited && t.job.user == job.user && own.since <= w.turn: // a user's overdue tasks take turns
			w.excused = j.elapsed()
			j.noteLength(t, w)
		case j.hasItsShare(job, t.job):
			w.excused = j.elapsed()
		case job.allows(t.machine) && j.holderOf(job) == nil, job.exclusive != "" && job.exclusive == t.job.exclusive:
			j.overtake(t, w)
		case job.allows(t.machine): // it will be in the way when the key is free
			j.noteLength(t, w)
		}
	}
}

// hasItsShare reports whether a list that needs only slots has at least as many as another job of its user.
func (j *judge) hasItsShare(list, other *jobState) bool {
	if !list.isList || list.user != other.user || list.need != (demand{}) || list.exclusive != "" {
		return false
	}
	lead := 0
	for _, m := range j.machines {
		lead += m.usageOf(func(t *siteTask) bool { return t.job == list }).slots
		lead -= m.usageOf(func(t *siteTask) bool { return t.job == other }).slots
	}
	return lead >= 0
}

// hasPrecedence reports whether the order of a user's single tasks lets one start before another
// that waits. It does if the task is ahead, or if both fit and hb may expect it to be longer.
func (j *judge) hasPrecedence(t *siteTask, w *wait) bool {
	job := w.task.job
	if !isSameQueue(t.job, job) {
		return false
	}
	others := t.machine.usageOf(func(other *siteTask) bool { return other != t })
	return t.job.isAheadOf(job) || t.job.at < job.at+t.job.headStartOver(job)+lengthHeadStart && t.machine.fits(w.task, others)
}

// noteLength records how long a task runs that starts while another waits.
func (j *judge) noteLength(t *siteTask, w *wait) {
	if t.work != endless {
		w.longest = max(w.longest, j.fetchTime(t, t.machine)+t.machine.timeFor(t))
	}
}

// overtake counts a task that starts while another waits, and judges that wait.
func (j *judge) overtake(t *siteTask, w *wait) {
	job := w.task.job
	j.noteLength(t, w)
	w.overtakes++
	allowed := overtakesAllowed
	if job.exclusive != "" {
		allowed = overtakesWithKey
	}
	patience := j.patienceOf(job)
	w.isPatient = w.isPatient || !j.lacksOnlyFreeMemory(w.task)
	if !w.isPatient {
		allowed = 1
		patience = 0
	}
	if w.overtakes <= allowed {
		w.excused = j.elapsed()
	}
	// The tasks that have overtaken it must end: those that have its memory, its slots, and its key.
	limit := patience + overtakerRuns*w.longest + slack
	if waited := j.elapsed() - w.excused; waited > limit {
		j.find(ruleStarves, "%v has had no blocker for %.0f s, and %d tasks of up to %.0f s have overtaken it",
			job, waited.Seconds(), w.overtakes, w.longest.Seconds())
	}
}

// lacksOnlyFreeMemory reports whether a machine is to be kept for a task at once. That is so if it could start
// on each of its machines but for the memory of other programs, and no other user, priority or large task competes.
func (j *judge) lacksOnlyFreeMemory(t *siteTask) bool {
	for _, w := range j.waits {
		if w == nil {
			continue
		}
		job := w.task.job
		isLarger := job != t.job && job.need.memory >= t.job.need.memory
		if job.user != t.job.user || job.priority != t.job.priority || isLarger {
			return false
		}
	}
	return t.job.exclusive == "" && !slices.ContainsFunc(j.machines, func(m *machineState) bool {
		used := m.usage()
		return t.job.allows(m) && (!m.fitsOffer(t, used) || m.fitsMemory(t, used))
	})
}

func overtakenWaitOf(job *jobState) time.Duration {
	if job.priority == highPriority {
		return overtakenWaitHigh
	}
	return overtakenWait
}

// patienceOf returns how long an overtaken task of a job waits. Each running task of its user that
// may have gone first makes that longer. Beyond an hour, a site would end before the wait does.
func (j *judge) patienceOf(job *jobState) time.Duration {
	limit := overtakenWaitOf(job)
	for _, m := range j.machines {
		for _, t := range m.tasks {
			if t.job.user == job.user && j.wentFirst[t] && limit < time.Hour {
				limit *= waitGrowth
			}
		}
	}
	return limit
}

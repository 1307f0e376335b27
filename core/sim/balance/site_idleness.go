package balance

import (
	"maps"
	"slices"
	"time"
)

// This file judges the slots that stay empty.

// sizeError is how much larger a line may be than one that hb counts as equal to it.
const sizeError = 1.25

// A vacancy is a machine that has room for a task of a job.
type vacancy struct {
	machine *machineState
	job     *jobState
}

// noteUse records that a task comes to a machine.
func (j *judge) noteUse(m *machineState) {
	isHere := func(v vacancy, _ time.Duration) bool { return v.machine == m }
	maps.DeleteFunc(j.emptyFor, isHere)
	maps.DeleteFunc(j.keptUntil, isHere)
}

// judgeEmptySlots counts one second for each vacancy. A waiting job can have maxKept machines kept for it,
// and the vacancies there which it excuses do not count.
func (j *judge) judgeEmptySlots(waiting []*siteTask) {
	before := j.emptyFor
	j.emptyFor = map[vacancy]time.Duration{}
	keptFor := map[*siteTask][]*machineState{}
	for _, m := range j.machines {
		used := m.usage()
		fitting := j.fittingTasks(m, used, waiting)
		if len(fitting) == 0 {
			continue
		}
		claims := j.claimsOn(m, used, waiting)
		for _, t := range fitting {
			v := vacancy{m, t.job}
			j.emptyFor[v] = before[v]
			i := slices.IndexFunc(claims, func(large *siteTask) bool {
				isFree := len(keptFor[large]) < maxKept || slices.Contains(keptFor[large], m)
				return isFree && m.mayDelay(t, large, used)
			})
			if i < 0 {
				j.emptyFor[v] += time.Second
				j.judgeVacancy(v, waiting)
			} else if large := claims[i]; !slices.Contains(keptFor[large], m) {
				keptFor[large] = append(keptFor[large], m)
				j.noteKept(m, large)
			}
		}
	}
}

// fittingTasks returns the waiting tasks that could start on a machine now.
func (j *judge) fittingTasks(m *machineState, used usage, waiting []*siteTask) (fitting []*siteTask) {
	if used.slots >= m.slots {
		return nil
	}
	free := m.freeDisk()
	for _, t := range waiting {
		hasDisk := uint64(sizeError*float64(t.bytes)) <= free
		if hasDisk && m.fits(t, used) && j.holderOf(t.job) == nil {
			fitting = append(fitting, t)
		}
	}
	return fitting
}

// claimsOn returns the waiting tasks for which a machine may be kept now.
func (j *judge) claimsOn(m *machineState, used usage, waiting []*siteTask) (claims []*siteTask) {
	for _, t := range waiting {
		couldStart := m.fits(t, used) && j.holderOf(t.job) == nil
		if couldStart || !t.job.needsMoreThanASlot() || !m.mayBeKeptFor(t) {
			continue
		}
		if until, isInVain := j.keptUntil[vacancy{m, t.job}]; !isInVain || j.elapsed() <= until {
			claims = append(claims, t)
		}
	}
	return claims
}

// mayBeKeptFor reports whether a task fits on the machine beside those that ran there before it was submitted.
func (m *machineState) mayBeKeptFor(t *siteTask) bool {
	older := m.usageOf(func(other *siteTask) bool { return other.placed < t.job.at })
	return t.job.allows(m) && m.fitsOffer(t, older) && m.fitsMemory(t, older)
}

// noteKept records that a machine is kept for a task. If tasks that never end are in its way, that must not last.
func (j *judge) noteKept(m *machineState, large *siteTask) {
	v := vacancy{m, large.job}
	if _, isNoted := j.keptUntil[v]; isNoted {
		return
	}
	services := m.usageOf(func(t *siteTask) bool { return t.work == endless })
	holder := j.holderOf(large.job)
	mayGetKey := holder == nil || holder.work != endless
	if mayGetKey && m.fitsOffer(large, services) && m.fitsMemory(large, services) {
		return
	}
	// hb cannot know how long a task will take, so it may expect the time of any other.
	var longest time.Duration
	for _, t := range j.tasks {
		if t.work != endless && t.started > 0 {
			longest = max(longest, j.fetchTime(t, m)+m.timeFor(t))
		}
	}
	waited := j.elapsed() - max(large.job.at, j.led)
	j.keptUntil[v] = j.elapsed() + keptInVain + keptWaits*waited + keptRuns*longest
}

// judgeVacancy allows for the wait for a roomier machine. A task ahead in the same queue that waits like
// this will need the vacancy afterwards.
func (j *judge) judgeVacancy(v vacancy, waiting []*siteTask) {
	limit := emptyAllowed + slack
	waitsForRoomier := func(t *siteTask) bool {
		isAhead := t.job == v.job || t.job.isAheadOf(v.job)
		return isAhead && j.hasRoomierMachine(t.job, v.machine)
	}
	if slices.ContainsFunc(waiting, waitsForRoomier) {
		limit += roomierWait
	}
	if j.emptyFor[v] > limit {
		j.find(ruleIdles, "%s has had room for %v for %v", memberName(v.machine.index), v.job, j.emptyFor[v])
	}
}

// mayDelay reports whether a task that fits on the machine could take what a large one waits for.
func (m *machineState) mayDelay(t, large *siteTask, used usage) bool {
	job := large.job
	both := used.plus(large).plus(t)
	takesGPU := job.need.gpus > 0 && t.job.need.gpus > 0 && both.gpus > m.gpus
	takesMemory := job.need.memory > 0 && t.job.need.memory > 0 && both.memory > m.room()
	hasMemory := m.fitsMemory(large, used) && used.memory+job.need.memory <= m.memory
	takesSlot := hasMemory && both.slots > m.slots // a task that waits for memory holds no slot
	return takesGPU || takesMemory || takesSlot
}

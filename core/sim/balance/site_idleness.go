package balance

import (
	"maps"
	"slices"
	"time"
)

// This file judges the slots that stay empty.

// emptyAllowed is how long a slot may stay empty for a faster machine, or after a lack of room on its disk.
const emptyAllowed = time.Minute

// sizeError is how much larger a line may be than one that hb counts as equal to it.
const sizeError = 1.25

// A vacancy is a machine that has room for a task of a job.
type vacancy struct {
	machine *machineState
	job     *jobState
}

// noteUse records that a task comes to a machine.
func (j *judge) noteUse(m *machineState) {
	maps.DeleteFunc(j.emptyFor, func(v vacancy, _ time.Duration) bool { return v.machine == m })
}

// judgeEmptySlots counts one second for each vacancy. A waiting job can have two machines kept for it,
// and the vacancies there which it excuses do not count.
func (j *judge) judgeEmptySlots(waiting []*siteTask) {
	before := j.emptyFor
	j.emptyFor = map[vacancy]time.Duration{}
	keptFor := map[*siteTask][]*machineState{}
	for _, m := range j.machines {
		used := m.usage()
		for _, t := range waiting {
			hasDisk := used.disk+uint64(sizeError*float64(t.bytes)) <= m.disk
			hasLeftSlowLink := t.cancelled > 0 // it waits for a faster one, which ruleFewMoves and the end of its list judge
			if !hasDisk || hasLeftSlowLink || !m.fits(t, used) || j.holderOf(t.job) != nil {
				continue
			}
			v := vacancy{m, t.job}
			j.emptyFor[v] = before[v]
			i := slices.IndexFunc(waiting, func(other *siteTask) bool {
				isFree := len(keptFor[other]) < 2 || slices.Contains(keptFor[other], m)
				return isFree && j.mayBeKept(m, other, t)
			})
			if i < 0 {
				j.emptyFor[v] += time.Second
				j.judgeVacancy(v, waiting)
			} else if large := waiting[i]; !slices.Contains(keptFor[large], m) {
				keptFor[large] = append(keptFor[large], m)
			}
		}
	}
}

// judgeVacancy allows for the wait for a roomier machine. An older task of the same queue that waits like
// this will need the vacancy afterwards.
func (j *judge) judgeVacancy(v vacancy, waiting []*siteTask) {
	limit := emptyAllowed + slack
	waitsForRoomier := func(t *siteTask) bool {
		isAhead := t.job == v.job || isSameQueue(t.job, v.job) && t.job.at <= v.job.at
		return isAhead && j.hasRoomierMachine(t.job, v.machine)
	}
	if slices.ContainsFunc(waiting, waitsForRoomier) {
		limit += roomierWait
	}
	if j.emptyFor[v] > limit {
		j.find(ruleIdles, "%s has had room for %v for %v", memberName(v.machine.index), v.job, j.emptyFor[v])
	}
}

// mayBeKept reports whether a machine may be kept for a large task, and so from a task that fits there.
func (j *judge) mayBeKept(m *machineState, large, t *siteTask) bool {
	job := large.job
	if large == t || !job.allows(m) || job.need == (demand{}) && job.exclusive == "" {
		return false
	}
	used := m.usage()
	if m.fits(large, used) && j.holderOf(job) == nil {
		return false
	}
	both := used.plus(large).plus(t)
	takesGPU := job.need.gpus > 0 && t.job.need.gpus > 0 && both.gpus > m.gpus
	takesMemory := job.need.memory > 0 && t.job.need.memory > 0 && both.memory > m.room()
	hasMemory := m.fitsMemory(large, used) && used.memory+job.need.memory <= m.memory
	if hasMemory {
		return takesGPU || takesMemory || both.slots > m.slots
	}
	return !m.isHopelessFor(large) && (takesGPU || takesMemory) // a task that waits for memory holds no slot
}

// isHopelessFor reports whether other programs and older services leave a task too little memory for good.
func (m *machineState) isHopelessFor(t *siteTask) bool {
	services := m.usageOf(func(other *siteTask) bool { return other.work == endless && other.placed < t.job.at })
	return m.fitsOffer(t, services) && !m.fitsMemory(t, services)
}

package balance

import (
	"fmt"
	"slices"
	"time"
)

// The judge sees what really happens at a Site, and nothing of the dispatcher. Its bounds are in
// site_promises.go. site_starvation.go, site_idleness.go and site_priority.go have three of its rules.

// memoryError is by how much a machine may have more free memory than it has last reported.
const memoryError = 8.0 / 7

// The rules of the judge.
const (
	ruleStarves    = "later tasks do not starve a task"
	ruleIdles      = "no slot stays empty beside a task that could use it"
	rulePriority   = "a task of higher priority goes before later ones"
	ruleRoom       = "no task fails for lack of room that another machine has"
	ruleEnds       = "a list that runs alone ends"
	ruleLate       = "a list that runs alone ends about as soon as under a plain queue"
	ruleOvercommit = "a task starts beside others only with its memory"
	ruleRoomier    = "a task waits for a machine with enough memory"
	ruleSaysShort  = "a task says whether memory was short"
	ruleMoves      = "a line moves from a slow link to an idle machine"
	ruleFewMoves   = "a line moves only a few times"
)

// A Finding is a rule that was broken.
type Finding struct{ Rule, Detail string }

type judge struct {
	*siteWorld
	findings   []Finding
	waits      []*wait // by the index of the job; nil if it does not wait
	blockersAt int     // the world's changes when the waits were last checked for blockers
	emptyFor   map[vacancy]time.Duration
	// keptUntil is until when a machine may be kept for a job in whose way a task never ends.
	keptUntil map[vacancy]time.Duration
	// wentFirst has the tasks that were placed after so long a wait that they may have gone first.
	wentFirst map[*siteTask]bool
	// lastPlaced has the task of each job that last came to a machine.
	lastPlaced map[*jobState]*siteTask
	// largest is the most bytes of a line that has started, for each job and machine.
	largest map[vacancy]uint64
	// movableFor is for how long an idle machine could have taken a task whose files are overdue.
	movableFor map[*siteTask]time.Duration
	// earlierMoves is how often each task has moved under earlier leaders.
	earlierMoves map[*siteTask]int
	// led is when the last election ended, or 0.
	led time.Duration
}

func newJudge(w *siteWorld) *judge {
	return &judge{
		siteWorld:    w,
		waits:        make([]*wait, len(w.jobs)),
		emptyFor:     map[vacancy]time.Duration{},
		keptUntil:    map[vacancy]time.Duration{},
		earlierMoves: map[*siteTask]int{},
		wentFirst:    map[*siteTask]bool{},
		lastPlaced:   map[*jobState]*siteTask{},
		largest:      map[vacancy]uint64{},
		movableFor:   map[*siteTask]time.Duration{},
	}
}

func (j *judge) find(rule, format string, args ...any) {
	if !slices.ContainsFunc(j.findings, func(f Finding) bool { return f.Rule == rule }) {
		j.findings = append(j.findings, Finding{rule, fmt.Sprintf("at %.0f s, ", j.elapsed().Seconds()) + fmt.Sprintf(format, args...)})
	}
}

// look judges the present state. The run calls it every second.
func (j *judge) look() {
	waiting := j.waitingTasks()
	j.noteBlockers(waiting)
	j.judgeEmptySlots(waiting)
	for _, m := range j.machines {
		for _, t := range m.tasks {
			j.judgeTransfer(t)
		}
	}
}

// waitingTasks returns, for each job that has waiting tasks, the one with the smallest files. Of a list
// with a key, which keeps its order, it returns the first.
func (j *judge) waitingTasks() (waiting []*siteTask) {
	for _, job := range j.jobs {
		if job.at > j.elapsed() {
			break
		}
		var smallest *siteTask
		for _, t := range job.tasks {
			if t.isWaiting() && (smallest == nil || t.bytes < smallest.bytes && job.exclusive == "") {
				smallest = t
			}
		}
		if smallest != nil {
			waiting = append(waiting, smallest)
		}
	}
	return waiting
}

// placed judges a task that has just come to a machine.
func (j *judge) placed(t *siteTask) {
	j.judgeOvertaking(t)
	j.noteUse(t.machine)
}

// fetchTime returns how long a task's files take to reach a machine if all slots behind its link fetch files, too.
func (j *judge) fetchTime(t *siteTask, m *machineState) time.Duration {
	slots := 0
	for _, other := range j.machines {
		if other.link == m.link {
			slots += other.slots
		}
	}
	return scaled(time.Second, float64(t.bytes)*float64(slots)/j.links[m.link].rate)
}

// starting judges a task that is about to start. saysShort is what its record says of the memory.
func (j *judge) starting(t *siteTask, saysShort bool) {
	m := t.machine
	others := m.usageOf(func(other *siteTask) bool { return other.started > 0 })
	if !m.fitsMemory(t, others) {
		j.find(ruleOvercommit, "%v starts on %s beside %d MiB", t.job, memberName(m.index), others.memory/mib)
	}
	isRoomier := func(other *machineState) bool {
		return t.job.allows(other) && clearlyFits(t, other) && !other.mayBeFull(t)
	}
	isShort := t.job.need.memory > m.room()+mib // free memory is reported in whole MiB
	hasRoomier := isShort && slices.ContainsFunc(j.machines, isRoomier)
	if waited := j.elapsed() - t.job.at; hasRoomier && waited < roomierWait {
		j.find(ruleRoomier, "%v starts on %s after %.0f s", t.job, memberName(m.index), waited.Seconds())
	}
	if saysShort && clearlyFits(t, m) || !saysShort && isShort {
		j.find(ruleSaysShort, "%v says %v on %s", t.job, saysShort, memberName(m.index))
	}
	if t.placed > j.led+hopTime { // a leader knows only the links that its own grants have crossed
		here := vacancy{m, t.job}
		j.largest[here] = max(j.largest[here], t.bytes)
	}
}

// clearlyFits reports whether a machine's reports must show that other programs leave a task enough memory.
func clearlyFits(t *siteTask, m *machineState) bool {
	return memoryError*float64(t.job.need.memory) <= float64(m.room())
}

// failing judges a task that fails on a machine. Tasks fail here only for lack of room.
func (j *judge) failing(t *siteTask, on *machineState) {
	for _, m := range j.machines {
		room := m.disk.leastRoom(j.elapsed()-fullWithin-slack, j.elapsed())
		if m != on && t.job.allows(m) && t.bytes <= room {
			j.find(ruleRoom, "%d KiB of %v fail on %s, and fit on %s", t.bytes>>10, t.job, memberName(on.index), memberName(m.index))
		}
	}
}

// judgeTransfer judges a line whose files are on their way. Nobody can know a link that no large
// line has crossed, or how fast a shared link will be.
func (j *judge) judgeTransfer(t *siteTask) {
	moves := t.cancelled - j.earlierMoves[t]
	if moves > maxMoves {
		j.find(ruleFewMoves, "a line of %v has moved %d times", t.job, moves)
	}
	isFaster := func(m *machineState) bool {
		isKnown := m.link != t.machine.link && 2*j.largest[vacancy{m, t.job}] >= t.bytes
		if !isKnown || len(m.tasks) > 0 || m.mayBeFull(t) || !m.fits(t, usage{}) || j.hasRoomierMachine(t.job, m) {
			return false
		}
		return j.elapsed()-max(t.placed, j.led) > moveAfterRuns*(j.fetchTime(t, m)+m.timeFor(j.longestLine(t.job)))
	}
	mayMove := t.transfer != nil && t.job.isList && moves < maxMoves && len(j.jobs) == 1
	if !mayMove || !slices.ContainsFunc(j.machines, isFaster) {
		delete(j.movableFor, t)
		return
	}
	j.movableFor[t] += time.Second
	if j.movableFor[t] > slack {
		j.find(ruleMoves, "%d KiB of %v are on their way to %s since %.0f s", t.bytes>>10, t.job, memberName(t.machine.index), t.placed.Seconds())
	}
}

func (j *judge) longestLine(job *jobState) *siteTask {
	longest := job.tasks[0]
	for _, t := range job.tasks {
		if t.work > longest.work {
			longest = t
		}
	}
	return longest
}

// conclude judges a list that has run alone. Nobody knows the lengths of the lines beforehand, so
// the margin includes the longest of them on the slowest machine.
func (j *judge) conclude(s *Site) {
	if len(j.jobs) > 1 {
		return
	}
	plain, allFit := plainTime(s.withoutFills())
	if slices.ContainsFunc(j.tasks, func(t *siteTask) bool { return !t.hasEnded }) {
		if j.elapsed() < longestRun {
			j.find(ruleEnds, "lines are left")
		}
		return
	}
	var longest time.Duration
	for _, m := range j.machines {
		longest = max(longest, m.timeFor(j.longestLine(j.jobs[0])))
	}
	if allFit && j.lastEnd > plain+j.marginOver(s, plain)+longest+slack {
		j.find(ruleLate, "the list has taken %.0f s instead of %.0f, and its longest line %.0f", j.lastEnd.Seconds(), plain.Seconds(), longest.Seconds())
	}
}

// marginOver returns how much longer than a plain queue a list may take, apart from its longest line. The plain queue
// knows the room on each disk, which hb learns a moment later. Nobody knows the links, so the largest line may get the slowest.
func (j *judge) marginOver(s *Site, plain time.Duration) time.Duration {
	hasSmallDisk := slices.ContainsFunc(j.machines, (*machineState).hasSmallDisk)
	var slowest time.Duration
	for _, m := range j.machines {
		for _, t := range j.tasks {
			transfer := scaled(time.Second, float64(t.bytes)/j.links[m.link].rate)
			if hasSmallDisk {
				transfer = j.fetchTime(t, m)
			}
			slowest = max(slowest, transfer)
		}
	}
	margin := plain/10 + slowest
	if hasSmallDisk {
		margin = plain/4 + slowest
	}
	// The plain queue has no elections, and its disks do not fill.
	for _, e := range s.elections {
		margin += e.until - e.from + slowest // the new leader must try the links again
	}
	for _, m := range j.machines {
		for _, f := range m.disk.fills {
			if f.from < j.lastEnd {
				margin += f.until - f.from + emptyAllowed
			}
		}
	}
	return margin
}

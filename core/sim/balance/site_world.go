package balance

import (
	"math"
	"slices"
	"time"
)

// This file is what really happens at a Site, whoever places the tasks: files cross links, and
// processes take slots, memory and room on disks.

// A siteTask is a single task, or a line of a list.
type siteTask struct {
	siteLine
	job       *jobState
	machine   *machineState // where its files arrive or its process runs; nil if nowhere
	transfer  *transfer     // nil unless its files are on their way
	placed    time.Duration // when it came to its machine
	started   time.Duration // 0 until it has
	hasEnded  bool
	cancelled int // how many transfers of its files were given up
}

func (t *siteTask) isWaiting() bool { return t.machine == nil && !t.hasEnded }

type jobState struct {
	*siteJob
	index int
	tasks []*siteTask
}

// allows reports whether a job's options, and the machine's offer, let the job run there.
func (j *jobState) allows(m *machineState) bool {
	return (j.on == anywhere || j.on == m.index) && m.offers(j.need)
}

func (j *jobState) needsMoreThanASlot() bool { return j.need != (demand{}) || j.exclusive != "" }

type machineState struct {
	siteMachine
	clock clock
	index int
	tasks []*siteTask // whose files arrive, or whose processes run
}

// A usage is what some tasks take of a machine together.
type usage struct {
	demand
	slots int
	disk  uint64
}

func (u usage) plus(t *siteTask) usage {
	need := t.job.need
	u.cpus += need.cpus
	u.gpus += need.gpus
	u.memory += need.memory
	u.slots += max(1, int(need.cpus))
	u.disk += t.bytes
	return u
}

// usageOf returns what those of the machine's tasks take for which counts returns true.
func (m *machineState) usageOf(counts func(*siteTask) bool) (u usage) {
	for _, t := range m.tasks {
		if counts(t) {
			u = u.plus(t)
		}
	}
	return u
}

func (m *machineState) usage() usage { return m.usageOf(func(*siteTask) bool { return true }) }

// fitsOffer reports whether a task fits beside others by the machine's slots and offer.
func (m *machineState) fitsOffer(t *siteTask, others usage) bool {
	all := others.plus(t)
	return all.slots <= m.slots && m.offers(all.demand)
}

// fitsMemory reports whether a task finds its memory beside others, or is the only one to reserve any.
func (m *machineState) fitsMemory(t *siteTask, others usage) bool {
	wanted := t.job.need.memory
	return wanted == 0 || others.memory == 0 || others.memory+wanted <= m.room()
}

// fits reports whether a task can run on the machine beside others.
func (m *machineState) fits(t *siteTask, others usage) bool {
	hasDisk := t.bytes == 0 || t.bytes <= m.freeDiskBeside(others)
	return t.job.allows(m) && hasDisk && m.fitsOffer(t, others) && m.fitsMemory(t, others)
}

// timeFor returns how long a task runs on the machine.
func (m *machineState) timeFor(t *siteTask) time.Duration { return scaled(t.work, 1/m.speed) }

// A clock is virtual time, counted from the start of a run.
type clock interface {
	elapsed() time.Duration
	after(d time.Duration, do func())
}

// A siteWorld is the state of a Site during one run.
type siteWorld struct {
	clock
	machines []*machineState
	links    []*link
	jobs     []*jobState
	tasks    []*siteTask
	lastEnd  time.Duration
	changes  int // grows whenever a task comes to a machine, leaves one, or ends
}

func newSiteWorld(s *Site, c clock) *siteWorld {
	w := &siteWorld{clock: c}
	for i, m := range s.machines {
		w.machines = append(w.machines, &machineState{siteMachine: m, clock: c, index: i})
	}
	for _, rate := range s.links {
		w.links = append(w.links, &link{clock: c, rate: rate})
	}
	for i := range s.jobs {
		j := &jobState{siteJob: &s.jobs[i], index: i}
		for _, line := range j.lines {
			j.tasks = append(j.tasks, &siteTask{siteLine: line, job: j})
		}
		w.jobs = append(w.jobs, j)
		w.tasks = append(w.tasks, j.tasks...)
	}
	return w
}

// place puts a task on a machine.
func (w *siteWorld) place(t *siteTask, m *machineState) {
	w.changes++
	t.machine = m
	t.placed = w.elapsed()
	m.tasks = append(m.tasks, t)
}

// fetch places a task, and calls done once its files are on the machine.
func (w *siteWorld) fetch(t *siteTask, m *machineState, done func()) {
	w.place(t, m)
	t.transfer = &transfer{left: float64(t.bytes), done: func() {
		t.transfer = nil
		done()
	}}
	w.links[m.link].add(t.transfer)
}

// remove takes a task off its machine.
func (w *siteWorld) remove(t *siteTask) {
	w.changes++
	m := t.machine
	if t.transfer != nil {
		w.links[m.link].remove(t.transfer)
		t.transfer = nil
		t.cancelled++
	}
	m.tasks = slices.DeleteFunc(m.tasks, func(other *siteTask) bool { return other == t })
	t.machine = nil
}

// start starts the process of a placed task, and calls done at its end.
func (w *siteWorld) start(t *siteTask, done func()) {
	t.started = w.elapsed()
	w.after(t.machine.timeFor(t), func() {
		w.remove(t)
		w.end(t)
		done()
	})
}

func (w *siteWorld) end(t *siteTask) {
	w.changes++
	t.hasEnded = true
	w.lastEnd = w.elapsed()
}

// hasRoomierMachine reports whether a job needs more memory than other programs leave on a machine,
// but not on another one that may run it.
func (w *siteWorld) hasRoomierMachine(j *jobState, m *machineState) bool {
	isRoomy := func(other *machineState) bool { return j.allows(other) && j.need.memory <= other.room() }
	return !isRoomy(m) && slices.ContainsFunc(w.machines, isRoomy)
}

// holderOf returns the task that holds a job's exclusive key, or nil.
func (w *siteWorld) holderOf(j *jobState) *siteTask {
	if j.exclusive == "" {
		return nil
	}
	for _, m := range w.machines {
		for _, t := range m.tasks {
			if t.job.exclusive == j.exclusive {
				return t
			}
		}
	}
	return nil
}

// A link divides its rate evenly among its transfers.
type link struct {
	clock
	rate      float64
	transfers []*transfer
	updated   time.Duration // when the bytes of the transfers were last counted
	changes   int           // a timer from before the last change is void
}

type transfer struct {
	left float64 // bytes
	done func()
}

func (l *link) add(t *transfer) {
	l.advance()
	l.transfers = append(l.transfers, t)
	l.schedule()
}

func (l *link) remove(t *transfer) {
	l.advance()
	l.transfers = slices.DeleteFunc(l.transfers, func(other *transfer) bool { return other == t })
	l.schedule()
}

// advance counts the bytes that have crossed since the last change.
func (l *link) advance() {
	for _, t := range l.transfers {
		t.left -= (l.elapsed() - l.updated).Seconds() * l.rate / float64(len(l.transfers))
	}
	l.updated = l.elapsed()
}

// schedule sets a timer for the transfer that ends first.
func (l *link) schedule() {
	l.changes++
	var first *transfer
	for _, t := range l.transfers {
		if first == nil || t.left < first.left {
			first = t
		}
	}
	if first == nil {
		return
	}
	changes := l.changes
	seconds := math.Max(0, first.left) * float64(len(l.transfers)) / l.rate
	l.after(scaled(time.Second, seconds), func() {
		if l.changes == changes {
			l.remove(first)
			first.done()
		}
	})
}

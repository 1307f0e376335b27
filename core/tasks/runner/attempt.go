package runner

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// phase is how far an attempt has come.
type phase int

const (
	waiting   phase = iota // granted; for a free slot
	intending              // for its intent to be on disk (seq), and then for a slot
	handed                 // for a slot, where the processes are: perhaps it has begun
	starting               // for the driver to start it
	running
	adopting  // left by an earlier run; for news of what became of it
	sending   // its process has ended; for its results to reach the members
	ending    // for its end to be on disk
	reporting // for its end to be acknowledged
	phases    // how many there are
)

// revocable says whether the leader may take an attempt back that has not started,
// and its intent be written before there is a slot: it is of a task that may run
// again at any time. That of another is kept as short as can be.
func (a *attempt) revocable() bool { return a.phase <= handed && a.spec.Repeatable() }

// cause is why an attempt is being ended.
type cause int

const (
	byItself cause = iota
	byKill
	byStop
	bySuperseded // its grant is closed, so the task may already run elsewhere
)

// grace is how long an attempt has between SIGTERM and SIGKILL.
func (c cause) grace() time.Duration {
	if c == byStop {
		return StopAfter
	}
	return KillAfter
}

// attempt is one grant of a task on this node.
type attempt struct {
	fence core.Fence
	task  core.TaskID
	n     uint32
	spec  *wire.Spec
	has   []*wire.Share  // of what this node has
	key   *wire.LocalKey // nil unless the attempt is a pinned run with --overlap queue
	dirOf uint64         // see wire.Grant.DirectoryOf
	phase phase
	// reserve is set for an alarm that needs no slot.
	reserve bool
	// seq is the journal's write that intending and ending wait for; 0: none, of
	// ending because it is not written yet.
	seq uint64
	// early is of one that may begin before its intent is on disk. noted and kept say what
	// the journal has of it: its intent, its end on disk.
	early, noted, kept bool

	boot     string       // of one that reboots this machine: the kernel's boot ID before
	fetching bool         // its files are on their way
	fetched  core.Instant // of hb exec: when they arrived, or 0
	lease    core.Instant // of an exclusive attempt: until when it may run
	cause    cause

	shortOfMemory bool     // a measurement has shown too little memory for it
	lacksRoom     bool     // its files do not fit on the disk
	awaits        []uint64 // see Fetched.Awaits
	roomElsewhere bool     // see wire.Grant
	crowded       bool     // see wire.Grant

	handsOver bool         // its results go to the members before it counts as ended
	stopBy    core.Instant // if its cause is byStop: when the node will end

	process *wire.Started // as far as it is known
	begun   core.Instant  // when it began to run; core.Never: in an earlier run of the node
	result  *wire.Result  // of ending and reporting
	sent    bool          // the result was sent
	again   core.Instant  // of reporting: when to report next; of running: when the reboot is overdue; of sending: when to give up
	wait    time.Duration // and how long to wait after that
}

// due is when an attempt needs attention.
func (a *attempt) due() core.Instant {
	if a.isReported() || (a.phase == running || a.phase == sending) && a.again != 0 {
		return a.again
	}
	return core.Never
}

// isReported reports whether the attempt's result was sent. A successful result is sent before it is on disk.
func (a *attempt) isReported() bool { return a.phase == reporting || a.phase == ending && a.sent }

// wellFormed says whether a grant makes sense.
func wellFormed(g *wire.Grant) bool {
	return len(g.GetTask()) == len(core.TaskID{}) && g.Fence != 0 && g.Attempt != 0
}

// granted takes a grant, new or repeated.
func (m *Machine) granted(now core.Instant, g *wire.Grant, uptime time.Duration) {
	if !wellFormed(g) || g.Spec == nil {
		m.put(Note{Warn: true, Text: "a grant without a task, a token or a command was dropped"})
		return
	}
	f, task := core.Fence(g.Fence), core.TaskID(g.Task)
	if a, ok := m.find(f); ok {
		m.repeated(now, a)
		return
	}
	if m.past.done(f) {
		m.refuse(task, f, "it is done with")
		return
	}
	if instance := core.Instance(g.Instance); instance != 0 && m.opt.Instance != 0 && instance != m.opt.Instance {
		m.grantedBefore(now, f, task, g)
		return
	}
	if _, abandoned := slices.BinarySearch(m.opt.Abandoned, f); abandoned || predates(g, uptime) {
		m.giveUp(f, task, g.Attempt, g.Spec.Exec)
		return
	}
	if m.hasNewer(task, g.Attempt) {
		return
	}
	m.killOlder(now, task, g.Attempt)
	a := &attempt{fence: f, task: task, n: g.Attempt, spec: g.Spec, has: g.Has, reserve: g.Reserve, phase: waiting, process: &wire.Started{Fence: g.Fence}}
	a.key = g.LocalKey
	a.dirOf = g.DirectoryOf
	a.roomElsewhere = g.RoomElsewhere
	a.crowded = g.Crowded
	m.killRivals(now, a)
	if a.reboots() {
		a.boot = m.opt.Boot
	}
	a.handsOver = m.opt.HandsOver || g.Spec.Replicate
	// After a restart, only the journal shows which resources a surviving process still uses.
	a.early = (a.spec.Repeatable() || a.isExec()) && !a.reboots() && len(a.has) == 0 && g.Instance != 0 && m.opt.Instance != 0
	m.insert(a)
	m.fetch(now, a)
	if a.needsLease() {
		m.leases.Due = now
	}
	m.changed()
}

// repeated tells the leader again what has become of an attempt that is here already.
func (m *Machine) repeated(now core.Instant, a *attempt) {
	if a.phase == reporting {
		m.report(now, a)
		return
	}
	m.changed()
}

// hasNewer says whether a later attempt of the task is or was here.
func (m *Machine) hasNewer(task core.TaskID, n uint32) bool {
	if m.tasks[task] == 0 {
		return m.past.newest[task].n >= n
	}
	for _, a := range m.live {
		if a.task == task && a.n >= n {
			return true
		}
	}
	return m.past.newest[task].n >= n
}

// killOlder ends earlier attempts of the task: the log has given them up.
func (m *Machine) killOlder(now core.Instant, task core.TaskID, n uint32) {
	if m.tasks[task] == 0 {
		return
	}
	for _, a := range slices.Clone(m.live) {
		if a.task == task && a.n < n {
			m.kill(now, a, byKill)
		}
	}
}

// intendWaiting journals the intents for which there are slots, lowest fence first,
// and ahead of its time that of whatever may as well be lost as not: then it starts
// as soon as a slot is free. Nothing starts before the leftovers of an earlier run
// are gone.
func (m *Machine) intendWaiting(now core.Instant) {
	c := m.census
	if c[waiting] == 0 || c[adopting] > 0 {
		return
	}
	free := m.freeSlots()
	for _, a := range m.live {
		switch {
		case a.phase == intending:
			free -= a.slots()
		case a.phase != waiting || m.olderRuns(a) || !a.mayBegin(now) || m.crowded(now, a):
		case free > 0 || a.revocable() || a.reserve:
			free -= a.slots()
			m.move(a, intending)
			if !a.early || m.diskStuck(now) && !a.isExec() {
				a.seq = m.note(a)
			}
		}
	}
}

// startReady starts what has its intent on disk, and its lease, in the slots that
// are free, and hands on what may wait for one there, but nothing that would
// overtake what waits here.
func (m *Machine) startReady(now core.Instant) {
	c := m.census
	if c[intending] == 0 || c[adopting] > 0 {
		return
	}
	free, blocked := m.freeSlots(), false
	for _, a := range m.live {
		ready := a.phase == intending && a.seq == 0 && a.mayBegin(now) && !m.olderRuns(a) && !m.crowded(now, a)
		switch {
		case ready && a.reserve:
			m.start(a, starting)
		case blocked, a.reserve:
		case ready && free > 0:
			free--
			m.start(a, starting)
		case ready && a.revocable() && a.cause == byItself:
			m.start(a, handed)
		case a.phase < handed && !a.revocable() && a.mayBegin(now) && !m.crowded(now, a):
			blocked = true
		}
	}
}

// census is how many attempts are in each phase.
type census [phases]int

// occupied is how many slots are taken, or will be before another can be.
func (c census) occupied() int { return c[handed] + c[starting] + c[running] + c[adopting] }

// start hands an attempt to the runner process.
func (m *Machine) start(a *attempt, to phase) {
	m.move(a, to)
	s := Start{Grant: a.grant(a.spec), Until: a.lease, Env: m.hideGPUs(a)}
	s.Grant.DirectoryOf = a.dirOf
	if a.isExec() {
		s.Until, s.StartBy = 0, a.startBy()
	}
	if to == handed {
		s.Abreast = uint32(m.opt.Slots)
	}
	m.put(s)
}

func (a *attempt) grant(spec *wire.Spec) *wire.Grant {
	return &wire.Grant{Task: a.task[:], Attempt: a.n, Fence: uint64(a.fence), Spec: spec, Has: a.has, Reserve: a.reserve, LocalKey: a.key}
}

// intent is the record of an attempt that is about to start. Of the spec it
// keeps what an adopted process needs: nothing is started from it.
func intent(a *attempt) *wire.Record {
	spec := &wire.Spec{Name: a.spec.GetName(), Exclusive: a.spec.GetExclusive(), AtMost: a.spec.GetAtMost(), Exec: a.isExec()}
	if brings(a.spec) {
		spec.Files = &wire.Blob{}
	}
	if a.reboots() {
		spec.Turns = &wire.Turns{Reboot: true}
	}
	if a.handsOver {
		addHandOver(spec, a.spec)
	}
	return &wire.Record{Body: &wire.Record_Intent{Intent: &wire.Intent{Grant: a.grant(spec), Boot: a.boot}}}
}

// note journals the intent of an attempt, unless the journal has it.
func (m *Machine) note(a *attempt) (seq uint64) {
	if !a.noted {
		a.noted, seq = true, m.journal(intent(a))
	}
	return seq
}

// noteBegun journals what may run when this run of the node ends, for the next to adopt.
func (m *Machine) noteBegun() {
	for _, a := range m.live {
		if a.phase >= handed && a.phase <= running || a.phase == sending {
			m.note(a)
		}
	}
}

// forget has the journal forget an attempt that it knows.
func (m *Machine) forget(a *attempt) {
	if a.noted {
		m.journalSoon(&wire.Record{Body: &wire.Record_Forgotten{Forgotten: uint64(a.fence)}})
	}
}

// olderRuns says whether an earlier attempt of the same task has not ended.
func (m *Machine) olderRuns(a *attempt) bool {
	if m.tasks[a.task] == 1 {
		return false
	}
	for _, b := range m.live {
		if b.task == a.task && b.n < a.n && b.phase != reporting && b.phase != sending {
			return true
		}
	}
	return false
}

// journaled goes on with what waited for the disk.
func (m *Machine) journaled(now core.Instant, seq uint64) {
	m.synced, m.owing = seq, now
	for _, a := range m.live {
		if a.seq == 0 || a.seq > seq {
			continue
		}
		switch {
		case a.phase == intending && a.cause != byItself:
			m.end(now, a, &wire.Result{Cancelled: true})
		case a.phase == intending:
			a.seq = 0 // startReady goes on
		case a.phase == ending, a.phase == reporting:
			m.kept(now, a)
		}
	}
}

// started notes the process, so that it can be found after a crash.
func (m *Machine) started(now core.Instant, s *wire.Started) {
	a, ok := m.find(core.Fence(s.GetFence()))
	if !ok || a.phase != handed && a.phase != starting && a.phase != adopting {
		return
	}
	if a.process.Pid == 0 {
		a.process = s
		m.note(a)
		m.journal(&wire.Record{Body: &wire.Record_Started{Started: a.process}})
	}
	a.begun = now
	if a.phase == adopting {
		a.begun = core.Never
	}
	m.move(a, running)
	m.changed()
	if a.spec.Leased() {
		m.leases.Due = core.Earlier(m.leases.Due, now)
	}
	if a.cause != byItself {
		m.terminate(a)
	}
}

// ended takes the end of a process.
func (m *Machine) ended(now core.Instant, d *wire.Done) {
	a, ok := m.find(core.Fence(d.GetFence()))
	if !ok || a.phase < handed || a.phase > adopting {
		return
	}
	r := d.Result
	if r == nil {
		r = &wire.Result{Exit: int32(core.CodeTaskLost), Error: "the driver gave no result"}
	}
	if !a.handsOver {
		r.NotCopied = "" // the runner process does not know whether copies are wanted
	}
	switch {
	case m.awaitsReboot(now, a, r):
	case a.mustSend(r):
		m.beginSending(now, a, r)
	default:
		m.end(now, a, r)
	}
}

// gone takes the news that nothing of an earlier run's attempt is left.
func (m *Machine) gone(now core.Instant, f core.Fence) {
	if a, ok := m.find(f); ok && a.phase == adopting {
		m.end(now, a, m.rebooted(a))
	}
}

// unbegun takes the news that an attempt was handed on in vain, or that this machine
// could not begin it.
func (m *Machine) unbegun(f core.Fence) {
	switch a, ok := m.find(f); {
	case !ok:
	case a.phase == starting:
		m.withdraw(a, "its member could not begin it")
	case a.phase == handed, a.phase == adopting:
		m.withdraw(a, "it had not begun yet")
	}
}

// end has the result of an attempt journaled and reported.
func (m *Machine) end(now core.Instant, a *attempt, r *wire.Result) {
	m.move(a, ending)
	a.result, a.seq = r, 0
	if len(m.ends) == 0 {
		m.endsDue = now.Add(endsFor)
	}
	m.ends = append(m.ends, a)
}

// backlog says whether every slot is taken, and something is to start as soon as
// one is free.
func (m *Machine) backlog() bool {
	c := m.census
	return c.occupied() > m.opt.Slots || c.occupied() == m.opt.Slots && slices.ContainsFunc(m.live, func(a *attempt) bool { return a.phase == intending && a.revocable() })
}

func (m *Machine) done(a *attempt) *wire.Done {
	return &wire.Done{Task: a.task[:], Fence: uint64(a.fence), Result: a.result}
}

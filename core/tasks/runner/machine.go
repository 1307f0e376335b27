package runner

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/machinekit/ticket"
	"hb/core/wire"
)

// The thresholds (the package comment says what each is for).
const (
	KillAfter  = 5 * time.Second
	StopAfter  = 30 * time.Second
	Remembered = 16384

	// A report is repeated after reportFirst, doubled up to reportMost.
	reportFirst = 500 * time.Millisecond
	reportMost  = 5 * time.Second
	// Held goes out on a change, but not within heldGap of the last, and every
	// heldEvery while there is something to hold.
	heldGap   = 200 * time.Millisecond
	heldEvery = time.Second

	// While others are ready to start, ends are gathered for endsFor, but no more
	// than endsMost: less than what the leader gives ahead of time.
	endsFor  = 40 * time.Millisecond
	endsMost = 32
	// stuckAfter is how long a write may take on a disk that is only busy.
	stuckAfter = 2 * time.Second
	// soon is how long a record may wait for the next write that somebody waits for.
	soon = time.Second
)

// longAgo is before every instant.
const longAgo = core.Instant(-1 << 62)

// Options is what the machine is told of itself.
type Options struct {
	// Node is this node, and Instance which of its runs this is; zero leaves
	// the instance of grants unchecked.
	Node     core.NodeID
	Instance core.Instance
	// Slots is how many tasks run at once; less than one means one.
	Slots int
	// Has is what it has that tasks can need; nothing: it is not known.
	Has []*wire.Amount
	// Boot is the kernel's boot ID.
	Boot string
	// Doubtful says that the journal was damaged, and may have lost attempts
	// that were granted to runs of this node before this one; 0: it was not.
	Doubtful core.Instance
	// Abandoned lists the fences that this run of the node has had before its cluster was recovered, in
	// ascending order. Such a grant is reported as lost, and not started a second time.
	Abandoned []core.Fence
	// Overload lengthens the pauses between repeated reports; nil if there is no gauge.
	Overload *overload.Gauge
	// HandsOver says that the results of every attempt go to the members, as on a worker.
	HandsOver bool
	// Tickets numbers the requests for leases. If it is nil, they count from 1.
	Tickets *ticket.Source
}

// Machine is the runner.
type Machine struct {
	opt     Options
	effects []Effect

	live   []*attempt // sorted by fence
	census census
	tasks  map[core.TaskID]int // how many of them are of one task
	// reportsDue is no later than the first report that is to be repeated.
	reportsDue core.Instant
	past       past
	last       core.Fence
	stops      bool // it was told Stopping
	begun      bool // the journal's leftovers were brought out

	// seq numbers the journal's writes; records gather during a step.
	seq     uint64
	records []*wire.Record
	// synced is the last write that is on disk, owing since when another is not.
	synced uint64
	owing  core.Instant
	// later are records that nobody waits for: they go with the next write, at
	// laterDue at the latest. ends are of the attempts whose result is to be
	// written, by endsDue.
	later    []*wire.Record
	laterDue core.Instant
	ends     []*attempt
	endsDue  core.Instant

	leaveExecsAt core.Instant // see leaveExecs
	leftExecs    bool

	memory memory
	stalls stalls
	disk   disk

	leases      core.LeaseQuestions
	heldSent    core.Instant
	heldDue     core.Instant
	heldChanged bool
}

// New makes a runner of what the journal of its data directory holds, in the
// order in which it was written.
func New(opt Options, journal []*wire.Record) *Machine {
	opt.Slots = max(1, opt.Slots)
	opt.Tickets = cmp.Or(opt.Tickets, new(ticket.Source))
	m := &Machine{opt: opt, past: newPast(), tasks: map[core.TaskID]int{}, leases: core.NewLeaseQuestions(opt.Tickets.Next), heldSent: longAgo, heldDue: core.Never, laterDue: core.Never, endsDue: core.Never}
	m.leaveExecsAt = core.Never
	m.stalls = stalls{}
	for _, r := range journal {
		m.recall(r)
	}
	return m
}

// recall takes in one record of the journal.
func (m *Machine) recall(r *wire.Record) {
	switch b := r.GetBody().(type) {
	case *wire.Record_Intent:
		g := b.Intent.GetGrant()
		if _, known := m.find(core.Fence(g.GetFence())); !known && wellFormed(g) {
			m.insert(&attempt{
				fence: core.Fence(g.Fence), task: core.TaskID(g.Task), n: g.Attempt, spec: g.Spec, has: g.Has, reserve: g.Reserve, phase: adopting,
				process: &wire.Started{Fence: g.Fence}, boot: b.Intent.Boot, noted: true, handsOver: g.Spec.GetReplicate(), key: g.LocalKey,
			})
		}
	case *wire.Record_Started:
		if a, ok := m.find(core.Fence(b.Started.GetFence())); ok {
			a.process = b.Started
		}
	case *wire.Record_Ended:
		if a, ok := m.find(core.Fence(b.Ended.GetFence())); ok {
			a.result, a.kept = b.Ended.Result, !a.mustSend(b.Ended.Result)
			if a.kept {
				m.move(a, reporting)
			} else {
				m.move(a, sending)
			}
		}
	case *wire.Record_Forgotten:
		if a, ok := m.find(core.Fence(b.Forgotten)); ok {
			m.remove(a)
			m.past.add(a.fence, a.task, a.n)
		}
	}
}

// Step takes an event and gives what is to be done, in order. The slice is
// valid until the next Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.effects, m.records = m.effects[:0], nil
	m.begin(now)
	switch ev := ev.(type) {
	case Granted:
		m.granted(now, ev.Grant, ev.Uptime)
	case Killed:
		m.killed(now, ev.Kill)
	case Journaled:
		m.journaled(now, ev.Seq)
	case Answer:
		m.answered(now, ev.Body)
	case Leased:
		m.leased(ev)
	case Orphaned:
		m.orphaned()
	case Stopping:
		m.stopping(now)
		m.stops = true
		if slices.ContainsFunc(m.live, (*attempt).isExec) {
			m.leaveExecsAt = now.Add(execStopWait)
		}
		m.sayFarewell()
	case Ignored:
		m.sayFarewell()
	case Parting:
		m.parting()
	case Resumed:
		m.resumed()
	case Acked:
		m.acked(now, ev.Fence)
	case NewLeader:
		m.newLeader(now)
	case Fetched:
		m.fetched(now, ev)
	case DiskMeasured:
		m.diskMeasured(now, ev)
	case ResultsSent:
		m.resultsSent(now, ev)
	case Resized:
		m.opt.Slots, m.opt.Has = max(1, ev.Slots), ev.Has
	}
	m.lookAtDue(now)
	m.leaveExecs(now)
	m.intendWaiting(now)
	m.startReady(now)
	m.watchMemory(now)
	m.writeEnds(now)
	m.askLease(now)
	m.sayHeld(now)
	m.write(now)
	return m.effects
}

// answered takes the word of the runner process.
func (m *Machine) answered(now core.Instant, a wire.RunnerAnswer) {
	switch a := a.(type) {
	case *wire.FromRunner_Started:
		m.started(now, a.Started)
	case *wire.FromRunner_Ended:
		m.ended(now, a.Ended)
	case *wire.FromRunner_Unbegun:
		m.unbegun(core.Fence(a.Unbegun))
	case *wire.FromRunner_Memory:
		m.measured(now, a.Memory)
	case *wire.FromRunner_Gone:
		m.gone(now, core.Fence(a.Gone))
	}
}

// write journals what the step has brought.
func (m *Machine) write(now core.Instant) {
	if len(m.later) > 0 && m.laterDue == core.Never {
		m.laterDue = now.Add(soon)
	}
	if len(m.records) == 0 {
		if now < m.laterDue {
			return
		}
		m.seq++
	}
	if m.synced == m.seq-1 {
		m.owing = now
	}
	m.put(Journal{m.seq, append(m.later, m.records...)})
	m.later, m.laterDue = nil, core.Never
}

// diskStuck reports whether the journal waits for a disk that is full, or about to fail.
func (m *Machine) diskStuck(now core.Instant) bool {
	return m.synced < m.seq && now >= m.owing.Add(stuckAfter)
}

// begin brings out, once, what the journal left to do.
func (m *Machine) begin(now core.Instant) {
	if m.begun {
		return
	}
	m.begun = true
	m.adopt()
	m.resumeSending()
	m.changed()
}

// adopt asks what became of the attempts that an earlier run, of this node or
// of the process that runs them, has left.
func (m *Machine) adopt() {
	var left []*wire.Started
	for _, a := range m.live {
		if a.phase == adopting {
			process := proto.CloneOf(a.process)
			process.Detached = a.isExec()
			left = append(left, process)
		}
	}
	m.order(&wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: left}})
}

// orphaned has the attempts of a process that is gone looked for.
func (m *Machine) orphaned() {
	for _, a := range m.live {
		if a.phase >= handed && a.phase <= running {
			m.move(a, adopting)
		}
	}
	m.adopt()
}

// Next is when the machine wants a Tick at the latest.
func (m *Machine) Next() core.Instant {
	if !m.begun {
		return 0
	}
	next := core.Earlier(m.heldAt(), m.leases.Due)
	next = core.Earlier(next, core.Earlier(m.laterDue, m.endsDue))
	return min(next, m.reportsDue, m.leaveExecsAt, m.memory.due)
}

func (m *Machine) put(e Effect) { m.effects = append(m.effects, e) }

func (m *Machine) order(o wire.RunnerOrder) { m.put(Order{Body: o}) }

// journal writes a record with this step's others and gives their number.
func (m *Machine) journal(r *wire.Record) uint64 {
	if len(m.records) == 0 {
		m.seq++
	}
	m.records = append(m.records, r)
	return m.seq
}

// journalSoon writes a record that nobody waits for.
func (m *Machine) journalSoon(r *wire.Record) { m.later = append(m.later, r) }

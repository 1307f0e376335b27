package grants

import (
	"iter"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/machinekit/overload"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

const (
	// Resend is the time between two copies of a message to a runner.
	Resend = time.Second
	// ProposeAgainAfter is how long a proposal may take to come back from the log before it counts as lost.
	ProposeAgainAfter = 5 * time.Second
)

// Options configures a Tracker. The fields are as in dispatch.Options, unless they have a comment.
type Options struct {
	Ledger    func() *ledger.State
	Wall      func() int64
	Finishing func(core.Fence) bool
	Overload  *overload.Gauge
	CountFrom func(core.Instant) core.Instant
	// LogLags reports whether a proposal that has not come back within ProposeAgainAfter may merely wait in the log.
	LogLags func() bool
	// PlannedElements returns how many elements of a task have a plan.
	PlannedElements func(parent core.TaskID) int
	// RoomElsewhere returns the value of wire.Grant.RoomElsewhere for a run.
	RoomElsewhere func(core.Instant, *fleet.Run) bool
	// Crowded returns the value of wire.Grant.Crowded for a task with files. Target is as in wire.Task.
	Crowded func(spec *wire.Spec, target core.NodeID) bool

	// Emit receives the tracker's effects, in order.
	Emit func(Effect)
	// Started is called when a runner first reports that the process of a run exists.
	Started func(*fleet.Run)
	// Sending is called for each report that a run only hands over its results.
	Sending func(core.Instant, *fleet.Run)
}

// An Effect is a Propose, a Send, a Kill or a Start.
type Effect interface{ effect() }

type (
	// Propose puts a command into the log.
	Propose struct{ Command *wire.Command }

	// Send tells a runner to run an attempt.
	Send struct {
		Node  core.NodeID
		Grant *wire.Grant
	}

	// Kill tells a runner to end an attempt.
	Kill struct {
		Node core.NodeID
		Kill *wire.Kill
	}

	// Start reports that a machine has not started an attempt in time, or, with OK, that it has started one since.
	Start struct {
		Node core.NodeID
		OK   bool
	}
)

func (Propose) effect() {}
func (Send) effect()    {}
func (Kill) effect()    {}
func (Start) effect()   {}

// A Tracker holds the open grants that one leader follows.
type Tracker struct {
	opt     Options
	fleet   *fleet.Fleet
	grants  map[core.TaskID]*Grant
	runners map[*fleet.Host]*runner
	returns returns

	due       core.Instant // no later than the due time of any grant that TakeDue has not returned
	nextCheck core.Instant // of CheckStarts
}

// A runner is what the tracker knows about the runner of one host.
type runner struct {
	instance  core.Instance
	missed    bool // it has not started an attempt, and has started none since
	refusals  int  // attempts in a row that this instance has given back unasked
	nextStray int  // see killStrays
	farewell  farewell
	delivery  delivery
}

// A Grant is an open grant of the ledger, and what its runner knows of it.
type Grant struct {
	*fleet.Run
	node    core.NodeID
	pinned  bool         // no other machine may take it over; see ledger.Outages
	exempt  bool         // from an eviction: hb exec, or a rolling run that needs its machine drained
	renewed core.Instant // when its lease was last renewed, or this leader first saw it

	// What its runner has last said:
	held         bool  // it has the attempt
	running      bool  // the attempt's process runs
	runningSince int64 // in Unix nanoseconds, or 0
	lacksMemory  bool  // the attempt waits for memory
	reported     core.Instant

	// What its runner was told:
	sent      core.Instant // when it was last told anything
	due       core.Instant // when it is to be told again
	cancelled bool         // the ledger wants the attempt ended
	killed    bool         // it may have been told to end the attempt
	recalled  bool         // it was asked to give the attempt back,
	late      bool         // because the attempt has not started in time,
	moved     bool         // or because its files take too long

	excused   core.Instant // when the attempt last had a reason not to have started
	requeued  core.Instant // until when a Requeue is on its way, or 0
	abandoned bool         // it is being taken back without its runner's word

	exec execState
}

// Cancelled reports whether the ledger wants the attempt ended.
func (g *Grant) Cancelled() bool { return g.cancelled }

// LacksMemory reports whether the attempt waits on its machine for memory.
func (g *Grant) LacksMemory() bool { return g.lacksMemory }

// Preparing reports whether the runner has the attempt, but has not started it.
func (g *Grant) Preparing() bool { return g.held && !g.Started }

// Moved reports whether Move has asked the attempt back.
func (g *Grant) Moved() bool { return g.moved }

// Running reports whether the runner has last said that the attempt's process runs. It also returns
// since when, in Unix nanoseconds, or 0 if the runner does not know.
func (g *Grant) Running() (since int64, ok bool) { return g.runningSince, g.running }

// New returns a tracker without grants.
func New(f *fleet.Fleet, opt Options) *Tracker {
	return &Tracker{
		opt:       opt,
		fleet:     f,
		grants:    map[core.TaskID]*Grant{},
		runners:   map[*fleet.Host]*runner{},
		returns:   newReturns(),
		due:       core.Never,
		nextCheck: core.Never,
	}
}

// Next returns when the tracker has something to do.
func (tr *Tracker) Next() core.Instant { return min(tr.due, tr.nextCheck, tr.returns.next()) }

// Of returns the open grant of a task, or nil.
func (tr *Tracker) Of(id core.TaskID) *Grant { return tr.grants[id] }

// Follows reports whether a task has an open grant or a suspended attempt.
func (tr *Tracker) Follows(id core.TaskID) bool {
	return tr.grants[id] != nil || tr.returns.byTask[id] != nil
}

// on returns the grants that take slots on a host, the oldest first.
func (tr *Tracker) on(h *fleet.Host) iter.Seq[*Grant] {
	return func(yield func(*Grant) bool) {
		for _, r := range h.Runs {
			if !yield(tr.grants[r.Task]) {
				return
			}
		}
	}
}

// runnerOf returns the runner of a host, and creates it if need be.
func (tr *Tracker) runnerOf(h *fleet.Host) *runner {
	r := tr.runners[h]
	if r == nil {
		r = &runner{instance: h.Instance}
		tr.runners[h] = r
	}
	return r
}

// Open begins to follow the open attempt of a task, and sends it to its runner. Inherited says that an earlier
// leader has granted it.
func (tr *Tracker) Open(now core.Instant, t *wire.Task, r *fleet.Run, inherited bool) {
	g := &Grant{
		Run:       r,
		node:      core.NodeID(ledger.OpenAttempt(t).Node),
		pinned:    t.Pinned,
		renewed:   now,
		due:       core.Never,
		cancelled: t.Status == ledger.Cancelling,
	}
	tr.grants[r.Task] = g
	if t.Spec.Exec {
		g.exec = execState{deadline: tr.StartDeadline(now, t), permitted: inherited, filesTime: filesTime(ledger.StepSpec(t))}
	}
	if h := r.Host; h != nil {
		g.exempt = t.Spec.Exec || h.Row.Evict && t.Spec.Drains()
		g.killed = inherited && g.mustEnd() // by an earlier leader
	}
	tr.repeat(now, g)
}

// Cancel tells the runner to end an attempt, unless that has been done.
func (tr *Tracker) Cancel(now core.Instant, g *Grant) {
	if !g.cancelled {
		g.cancelled = true
		tr.repeat(now, g)
	}
}

// Close forgets a grant that the log has closed.
func (tr *Tracker) Close(g *Grant) {
	delete(tr.grants, g.Task)
	if g.Host != nil {
		tr.runnerOf(g.Host).delivery.settle(g.Fence)
	}
}

// HostChanged follows a change of the directory. The grants of a host that has gone are taken back,
// and those of a host that has come are sent again.
func (tr *Tracker) HostChanged(now core.Instant, h *fleet.Host) {
	if r := tr.runnerOf(h); r.instance != h.Instance {
		r.instance = h.Instance
		r.refusals = 0
	}
	for _, t := range tr.opt.Ledger().OpenOn(h.ID) {
		if g := tr.grants[core.TaskID(t.Id)]; g != nil {
			g.held = false
			g.running = false
			tr.repeat(now, g)
		}
	}
}

// ForgetHost forgets a host that has no grants.
func (tr *Tracker) ForgetHost(h *fleet.Host) { delete(tr.runners, h) }

// Due returns when TakeDue should be called.
func (tr *Tracker) Due() core.Instant { return tr.due }

// TakeDue returns the tasks whose grants are due, sorted. The caller must pass each to Repeat.
func (tr *Tracker) TakeDue(now core.Instant) []core.TaskID {
	var ids []core.TaskID
	tr.due = core.Never
	for id, g := range tr.grants { // in any order, since the result is sorted
		if now >= g.due {
			ids = append(ids, id)
		} else {
			tr.due = min(tr.due, g.due)
		}
	}
	slices.SortFunc(ids, task.CompareIDs)
	return ids
}

// Repeat does what is due for the grant of a task, if it is still open.
func (tr *Tracker) Repeat(now core.Instant, id core.TaskID) {
	if g := tr.grants[id]; g != nil && now >= g.due {
		tr.repeat(now, g)
	}
}

func (tr *Tracker) wakeAt(g *Grant, at core.Instant) {
	g.due = at
	tr.due = min(tr.due, at)
}

// isFinishing reports whether the end of an attempt is on its way to the log.
func (tr *Tracker) isFinishing(f core.Fence) bool {
	return tr.opt.Finishing != nil && tr.opt.Finishing(f)
}

package dispatch

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// Explanation is how a task would be placed now.
type Explanation struct {
	// Candidates are all members of the directory that have not left, sorted by ID.
	Candidates []Candidate
	// Choice is the member that would get the task; zero: it would wait.
	Choice core.NodeID
	// Demand is how long it is expected to take on an ordinary member; zero:
	// nobody knows.
	Demand time.Duration
	// Waits says why the task that was asked about waits; empty when it does not.
	Waits string
	// Cause classifies Waits.
	Cause core.Cause
	// Holder is the task that holds its exclusive key, if any.
	Holder string
}

// Candidate is a member as the choice sees it.
type Candidate struct {
	Node core.NodeID
	Name string
	// Slots is how many tasks it runs at once, Busy how many of them are
	// granted or planned. Known says that it has reported.
	Slots, Busy int
	Known       bool
	// Stress is the member's own figure for people, 0 to 1000.
	Stress int
	// OthersPermille is the share of the machine in use by anything but hb.
	OthersPermille int
	// Slowness is how many times longer than elsewhere tasks took here.
	Slowness float64
	// Completion is how long until the task would be done there; zero when
	// nobody knows how long it takes, or it may not run there.
	Completion time.Duration
	// Cost is proportional to the time a further task would need there; the
	// least wins among those of equal Completion. Zero when Why is set.
	Cost float64
	// Why says what keeps the task from starting there now; empty for nothing.
	Why string
	// Obstacle is set if it could run the task, were it not down or drained.
	Obstacle core.Cause
	// FreeMemoryMiB is what it reports, and Evidence how the job has lately fared there.
	FreeMemoryMiB uint32
	Evidence      string
}

// A verdict is the answer of the filters for one host.
type verdict struct {
	host   *fleet.Host
	reason place.Reason
	text   string
}

// Explain runs the filters for a spec on all hosts, and changes nothing. If id names a queued task with
// that spec, it also says why the task waits.
func (m *Machine) Explain(now core.Instant, spec *wire.Spec, id core.TaskID) Explanation {
	if g := m.grants.Of(id); g != nil && g.LacksMemory() {
		return Explanation{Waits: "its machine does not have that much memory left, until other tasks there end", Cause: core.CauseNoMemory}
	}
	if why := m.whyTurnLasts(now, id); why != "" {
		return Explanation{Waits: why, Cause: core.CauseOther}
	}
	defer m.fleet.ForgetEstimates()
	l := m.opt.Ledger()
	t, known := l.Task(id)
	isQueued := known && t.Status == ledger.Queued
	if !isQueued {
		t = &wire.Task{Spec: spec}
	}
	var r *place.Request
	if e, lane := m.queue.Find(t); e != nil {
		r = m.request(now, lane, e)
	} else {
		r = m.chooser.NewRequest(now, new(task.Describe(l, t, now)), task.Lane{})
	}
	length := r.Length
	if length.Relative {
		length.Seconds = 0
	}
	length.Seconds = cmp.Or(length.Seconds, m.fleet.Model.Typical())
	e := Explanation{Demand: fleet.Duration(length.Seconds), Candidates: make([]Candidate, 0, len(m.fleet.Hosts()))}
	var verdicts []verdict
	for _, h := range m.fleet.Hosts() {
		if h.State == directory.Left {
			continue // another member may have its name by now
		}
		reason := m.chooser.Check(r, h)
		v := verdict{h, reason, m.chooser.Text(r, h, reason)}
		verdicts = append(verdicts, v)
		e.Candidates = append(e.Candidates, m.candidate(now, r, v, length))
	}
	if isQueued {
		e.Waits, e.Cause = m.whyWaits(now, r, t, verdicts)
		if holder, held := l.Holder(t.Spec.AttemptKey()); held {
			e.Holder = ledger.Name(holder)
		}
	}
	if h := m.wouldChoose(now, r); h != nil {
		e.Choice = h.ID
	}
	return e
}

// candidate describes a host, for a task of the given length.
func (m *Machine) candidate(now core.Instant, r *place.Request, v verdict, length estimate.Length) Candidate {
	h := v.host
	c := Candidate{
		Node:           h.ID,
		Name:           h.Name,
		Slots:          h.Slots(),
		Busy:           h.Busy(),
		Known:          h.Known,
		Stress:         int(h.Load.Stress),
		OthersPermille: int(h.Load.BusyPermille),
		Slowness:       h.Speed.Slowness(),
		Why:            v.text,
		Obstacle:       m.chooser.Obstacle(r, h),
		FreeMemoryMiB:  h.Load.FreeMemoryMiB,
		Evidence:       m.chooser.Evidence(r, h),
	}
	switch {
	case v.reason == place.None:
		c.Cost = h.Cost()
		c.Completion = fleet.Duration(length.Seconds * h.Factor(length))
	case v.reason.LacksRoom():
		c.Completion = fleet.Duration(h.RoomIn(now, h.NeedOf(r.Spec)) + h.Seconds(length))
	}
	return c
}

// wouldChoose returns the host that a task would get if it had its turn now, or nil.
func (m *Machine) wouldChoose(now core.Instant, r *place.Request) *fleet.Host {
	rng := rand.New(rand.NewPCG(uint64(now), 0)) // a question must not change the draws of later decisions
	choice := m.chooser.Choose(r, rng)
	h := choice.Host
	if h == nil && choice.Rival.Host != nil {
		isSlower := func(h *fleet.Host) bool { return m.chooser.IsProvenSlower(r, h, choice.Rival, now) }
		h = m.chooser.Best(r, slices.DeleteFunc(m.chooser.Candidates(r), isSlower), rng)
	}
	if h == nil && r.Spec.Urgent {
		h = m.chooser.ChooseExtra(m.chooser.NewExtraRequest(now, r.Info, r.Lane, false), rng)
	}
	return h
}

package combine

import (
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/rolling"
	"hb/core/tasks/timetable"
	"hb/core/wire"
)

// A leader is the three machines that propose commands by themselves.
type leader struct {
	w         *world
	dispatch  *dispatch.Machine
	rolling   *rolling.Machine
	timetable *timetable.Machine
	pending   []*wire.Command
}

func newLeader(w *world) *leader {
	state := func() *ledger.State { return w.state }
	wall := func() int64 { return w.Now }
	l := &leader{
		w:         w,
		dispatch:  dispatch.New(dispatch.Options{Self: founder, Ledger: state, Rand: w.Rand, Wall: wall}),
		timetable: timetable.New(timetable.Options{Ledger: state}),
		rolling: rolling.New(rolling.Options{
			Self:   founder,
			Ledger: state,
			Wall:   wall,
			Voters: func() []core.NodeID { return []core.NodeID{founder} },
			Heir:   func() bool { return false },
			Quorum: func(func(core.NodeID) bool) bool { return true },
		}),
	}
	l.timetable.Step(w.instant, l.clock())
	l.step(dispatch.Led{}, rolling.Led{}, timetable.Led{})
	return l
}

func (l *leader) clock() timetable.Clock {
	return timetable.Clock{Offset: time.Duration(l.w.Now - int64(l.w.instant)), Confirmed: true}
}

// step gives each machine an event, and collects their proposals.
func (l *leader) step(d dispatch.Event, r rolling.Event, t timetable.Event) {
	l.stepDispatch(d)
	for _, f := range l.rolling.Step(l.w.instant, r) {
		if f.Propose != nil {
			l.pending = append(l.pending, f.Propose)
		}
	}
	for _, f := range l.timetable.Step(l.w.instant, t) {
		if f.Propose != nil {
			l.pending = append(l.pending, f.Propose)
		}
	}
	// A machine that asks for an instant that has passed would keep its node busy for ever.
	if next := min(l.dispatch.Next(), l.rolling.Next(), l.timetable.Next()); next < 0 {
		failf("a machine of the leader wants its next step at %d", next)
	}
}

func (l *leader) stepDispatch(ev dispatch.Event) {
	for _, f := range l.dispatch.Step(l.w.instant, ev) {
		if p, ok := f.(dispatch.Propose); ok {
			l.pending = append(l.pending, p.Command)
		}
	}
}

func (l *leader) applied(outcomes []ledger.Outcome) {
	l.step(dispatch.Applied{Outcomes: outcomes}, rolling.Applied{Outcomes: outcomes}, timetable.Changed{})
}

// planFor returns the grant that the leader puts behind a submit.
func (l *leader) planFor(c *wire.Command) (*wire.Command, bool) {
	submit := c.GetSubmit()
	if submit == nil {
		return nil, false
	}
	l.dispatch.Explain(l.w.instant, submit.Spec, core.TaskID{})
	return l.dispatch.PlanFor(l.w.instant, submit)
}

// tick tells the machines the time and some load reports, and asks them what users can ask.
func (l *leader) tick() {
	w := l.w
	for _, m := range w.directory() {
		if m.State == directory.Up && w.Chance(30) {
			l.stepDispatch(dispatch.Heard{Node: core.NodeID(m.Row.Id), Known: true, Load: core.Load{Slots: uint16(1 + m.Row.Id%3)}})
		}
	}
	l.step(dispatch.Tick{}, rolling.Tick{}, l.clock())
	l.dispatch.Problems(w.instant)
	l.dispatch.Stalled()
	if t, known := w.state.Task(w.RecentTask()); known {
		l.dispatch.Explain(w.instant, t.Spec, core.TaskID(t.Id))
	}
	for _, id := range w.Tasks[max(0, len(w.Tasks)-10):] { // the dispatcher's queue may still have those that have ended
		if t, known := w.state.Task(id); known {
			w.state.AwaitsTurn(t)
		}
	}
}

// take returns all pending proposals.
func (l *leader) take() []*wire.Command {
	commands := l.pending
	l.pending = nil
	return commands
}

// takeUnreliably is like take, but at times the proposals are delayed, refused by the log, or lost.
func (l *leader) takeUnreliably() []*wire.Command {
	switch n := l.w.Rand.IntN(100); {
	case n < 8:
		return nil
	case n < 10:
		l.stepDispatch(dispatch.Dropped{Commands: slices.Clone(l.take())})
		return nil
	case n < 12:
		l.take()
		return nil
	}
	return l.take()
}

// drawStaleProposal returns what an earlier leader may have proposed, or nil.
func (w *world) drawStaleProposal() *wire.Command {
	switch w.Rand.IntN(8) {
	case 0, 1:
		t, m := OneOf(w.Generator, w.state.QueuedTasks()...), OneOf(w.Generator, w.directory()...)
		if t == nil || t.Target == 0 && ledger.Objection(t.Spec, m) != "" {
			return nil
		}
		return &wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: t.Id, Attempt: ledger.NextAttempt(t), Node: m.Row.Id, Instance: m.Row.Instance}}}
	case 2:
		t := OneOf(w.Generator, w.state.OpenGrants()...)
		if t == nil {
			return nil
		}
		requeue := &wire.Requeue{Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Unstarted: w.Chance(50), Abandoned: w.Chance(30)}
		return &wire.Command{Body: &wire.Command_Requeue{Requeue: requeue}}
	case 3:
		id := w.RecentTask()
		return OneOf(w.Generator,
			&wire.Command{Body: &wire.Command_Expire{Expire: &wire.Expire{Tasks: [][]byte{id[:]}, DoubtNanos: int64(time.Second)}}},
			&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}})
	case 4:
		return w.drawResume()
	case 5:
		t := OneOf(w.Generator, append(w.state.QueuedTasks(), w.state.OpenGrants()...)...)
		if t == nil {
			return nil
		}
		return &wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: t.Id, Reason: "taking no tasks", LeaveOut: true}}}
	}
	sc := OneOf(w.Generator, w.state.Schedules()...)
	if sc.GetCron() == "" {
		return nil
	}
	fire := &wire.Fire{Name: sc.Name, Order: sc.Order, AtNanos: w.Now / 1e9 * 1e9, Missed: w.Chance(20), Overdue: w.Chance(10), Rewind: sc.LastNanos > w.Now}
	return &wire.Command{Body: &wire.Command_Fire{Fire: fire}}
}

// drawResume takes a grant from a machine that goes down and comes back. It returns what may follow
// then, or nil if the runner's report has gone to the dispatcher.
func (w *world) drawResume() *wire.Command {
	t := OneOf(w.Generator, w.state.OpenGrants()...)
	if t == nil || w.state.Features() < core.FeaturesResume {
		return nil
	}
	a := ledger.OpenAttempt(t)
	m, _ := w.state.Directory().Member(core.NodeID(a.Node))
	if m.GetState() != directory.Up || a.Node == founder {
		return nil
	}
	requeue := &wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: t.Id, Fence: a.Fence}}}
	w.apply(downCommand(ledger.Crash, m), requeue, w.comeUp(m, false))
	switch w.Rand.IntN(3) {
	case 0:
		return &wire.Command{Body: &wire.Command_ResumeAttempt{ResumeAttempt: &wire.ResumeAttempt{Task: t.Id, Fence: a.Fence}}}
	case 1:
		return finishCommand(t.Id, a.Fence, &wire.Result{Exit: int32(w.Rand.IntN(2))})
	}
	held := dispatch.Held{Node: core.NodeID(a.Node), Instance: core.Instance(m.Row.Instance), Fences: []core.Fence{core.Fence(a.Fence)}}
	for _, other := range w.state.OpenOn(held.Node) {
		fence := core.Fence(ledger.OpenAttempt(other).Fence)
		held.Fences, held.Sending = append(held.Fences, fence), append(held.Sending, fence)
	}
	w.leader.stepDispatch(held)
	return nil
}

// drawResult returns the report of a runner, which may come late or twice, or nil.
func (w *world) drawResult() *wire.Command {
	long := strings.Repeat("e", 1<<10)
	result := OneOf(w.Generator,
		&wire.Result{}, &wire.Result{}, &wire.Result{}, &wire.Result{StartedNanos: w.Now - 1e6, EndedNanos: w.Now},
		&wire.Result{Exit: 1}, &wire.Result{Exit: 2, StderrTail: []byte("no")}, &wire.Result{Signal: 9, OutOfMemory: true},
		&wire.Result{Lost: true}, &wire.Result{Signal: 15, Cancelled: true}, &wire.Result{TimedOut: true},
		&wire.Result{Exit: 1, Error: long}, &wire.Result{Lost: true, Error: long, OutputLost: long},
		&wire.Result{Exit: 127, Error: "no such file", Unstarted: true}, &wire.Result{Error: "it hangs", Unstarted: true, Cancelled: true},
	)
	if w.state.Features() >= core.FeaturesResultCopies && w.Chance(20) {
		result.Copies, result.NotCopied = OneOf[uint32](w.Generator, 0, 2), OneOf(w.Generator, "", "no room", long)
	}
	if w.Chance(w.Large) {
		result.StdoutTail = make([]byte, 5000)
	}
	if w.extreme() {
		result.StartedNanos, result.EndedNanos = OneOf[int64](w.Generator, 1, 1<<63-1), OneOf[int64](w.Generator, 1<<63-1, -1<<63)
	}
	if len(w.grants) > 0 && w.Chance(10) {
		g := OneOf(w.Generator, w.grants[max(0, len(w.grants)-10):]...)
		return finishCommand(g.Task, g.Fence, result)
	}
	t := OneOf(w.Generator, w.state.OpenGrants()...)
	if t == nil {
		return nil
	}
	return finishCommand(t.Id, ledger.OpenAttempt(t).Fence, result)
}

func finishCommand(task []byte, fence uint64, r *wire.Result) *wire.Command {
	return &wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: task, Fence: fence, Result: r}}}
}

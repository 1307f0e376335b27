package combine

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// stuckAfter is how long the leader may take between two steps of progress. Its longest pause,
// for a task that is lost again and again, is a quarter of an hour.
const stuckAfter = 2 * time.Hour

// calm brings back all machines that have not left, and lets every attempt succeed. Then every task
// must end. Users cancel only the tasks that no machine may run, or whose time is far away.
func (w *world) calm() {
	w.Now = max(w.Now, w.state.Wall()) + int64(2*time.Hour)
	entry := []*wire.Command{unpauseCommand(), raiseCommand(core.FeaturesNow)}
	for _, sc := range w.state.Schedules() {
		drop := dropCommand(sc.Name)
		drop.Admin = true // it may have --user
		entry = append(entry, drop)
	}
	for _, l := range w.state.Locks().All() {
		for _, x := range l.Sessions {
			entry = append(entry, releaseCommand(x, true))
		}
	}
	for _, m := range w.directory() {
		entry = append(entry, w.comeUp(m, true), w.offer(m.Row.Id, true), drainCommand(&wire.Drain{Node: m.Row.Id}))
	}
	w.apply(entry...)
	var idle time.Duration
	for rounds := 0; w.state.Open() > 0; rounds++ {
		pause := min(5*time.Minute, time.Second+idle)
		w.pass(pause)
		idle += pause
		w.leader.tick()
		entry := slices.Concat(w.leader.take(), w.finishAll(), w.cancelHopeless())
		if len(entry) > 0 && slices.ContainsFunc(w.apply(entry...), isProgress) {
			idle = 0
		}
		if idle > stuckAfter || rounds > 5000 {
			w.failStuck()
		}
	}
	w.checkSlotsAreFree()
	w.reportCopies()
}

// reportCopies lets every machine report lost results, whatever has become of it. The usual checks
// of an entry then cover the rows that hold such reports.
func (w *world) reportCopies() {
	var entry []*wire.Command
	for _, m := range w.directory() {
		set := &wire.ResultSet{Count: 1, Tasks: []string{"x"}, SinceNanos: w.Now, Why: "no room"}
		report := &wire.CopyReport{
			Node: m.Row.Id, FewCopies: set, LostResults: set,
			Uncopied: []*wire.UncopiedChange{{Node: m.Row.Id, From: m.Uncopied}},
		}
		entry = append(entry, &wire.Command{Body: &wire.Command_ReportCopies{ReportCopies: report}})
	}
	w.apply(entry...)
}

// checkSlotsAreFree checks that the leader counts no slot as taken once all tasks have ended.
func (w *world) checkSlotsAreFree() {
	w.pass(time.Minute)
	w.leader.tick()
	for _, c := range w.leader.dispatch.Explain(w.instant, &wire.Spec{Argv: []string{"x"}}, core.TaskID{}).Candidates {
		if c.Busy != 0 {
			failf("no task is open, but the leader counts %d slots of %s as taken", c.Busy, c.Name)
		}
	}
}

func isProgress(o ledger.Outcome) bool {
	return o.Verdict == nil && (len(o.Events) > 0 || len(o.Also) > 0 || len(o.Members) > 0)
}

// finishAll returns a success for each attempt whose machine is up.
func (w *world) finishAll() (commands []*wire.Command) {
	for _, t := range w.state.OpenGrants() {
		a := ledger.OpenAttempt(t)
		if m, _ := w.state.Directory().Member(core.NodeID(a.Node)); m.GetState() == directory.Up {
			commands = append(commands, finishCommand(t.Id, a.Fence, &wire.Result{}))
		}
	}
	return commands
}

// cancelHopeless cancels the tasks that rightly wait: for a distant time, or for a machine with
// other tags or another name to join. An element that has its member is among them only for its
// --jitter or --retry-delay.
func (w *world) cancelHopeless() (commands []*wire.Command) {
	for _, t := range w.state.OpenTasks() {
		if t.Held && t.Spec.AtNanos > w.Now+int64(time.Hour) {
			commands = append(commands, cancelCommand(t.Id))
		}
	}
	for _, t := range w.state.QueuedTasks() {
		mayRun := func(m *wire.Agreed) bool {
			return m.State == directory.Up && ledger.Objection(t.Spec, m) == "" && (t.Spec.On != ledger.OnLeader || m.Row.Id == founder)
		}
		distantRetry := t.Failures > 0 && t.Spec.RetryDelayNanos > int64(stuckAfter)
		distantStart := len(t.Attempts) == 0 && t.NotBeforeNanos > w.Now+int64(stuckAfter/2)
		if distantRetry || distantStart || t.Target == 0 && !slices.ContainsFunc(w.directory(), mayRun) {
			commands = append(commands, cancelCommand(t.Id))
		}
	}
	return commands
}

func (w *world) failStuck() {
	t := slices.Concat(w.state.QueuedTasks(), w.state.OpenGrants(), w.state.OpenTasks())[0]
	why := w.leader.dispatch.Explain(w.instant, t.Spec, core.TaskID(t.Id)).Waits
	failf("task %s never ends (%s; %s): %.900v", ledger.Name(t), w.state.AwaitsTurn(t), why, t)
}

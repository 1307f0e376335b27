package ledger

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// Outages decides what becomes of scheduled runs whose machines are down, unfit or drained:
//
//	pinned.go           a run that has started keeps its grant
//	restarts.go         a run that is due waits for an announced restart
//	cluster_start.go    it also waits for machines that boot later than the majority
//	outages_drain.go    a drain that refuses a run counts as an outage
//	outages_accounts.go so does a missing account of its submitter
//	outages_report.go   a run is reported if its machine stays away, or a part of it has failed
//	runs_moved.go       a schedule that is moved or removed stops waiting
//
// While a member is away, the leader's timetable asks Due, and then proposes a Release with Outages.
type Outages struct{ Of *State }

func (g Outages) enabled() bool { return g.Of.features >= core.FeaturesPinnedRuns }

// covers reports whether these rules apply to a run of sc with a spec. Alarms must not wait, and
// workers, the leader's tasks and rolling runs have rules of their own.
func (g Outages) covers(sc *wire.Schedule, spec *wire.Spec) bool {
	return spec.Pool == "" && g.coversStart(sc, spec)
}

// coversStart is like covers for the wait after a start of the whole cluster, which includes pools.
func (g Outages) coversStart(sc *wire.Schedule, spec *wire.Spec) bool {
	ownRules := spec.On == OnLeader || spec.Turns != nil
	return g.enabled() && !ownRules && !IsAlarmSchedule(sc)
}

// candidates returns the machines that could run a task if they were up and fit.
func (g Outages) candidates(spec *wire.Spec) []*wire.Agreed {
	var machines []*wire.Agreed
	for _, m := range serving(g.Of.Directory(), spec) {
		if m.State != directory.Left && Objection(spec, m) == "" {
			machines = append(machines, m)
		}
	}
	return machines
}

// whyAway returns why a machine does not take a task, as the words that follow its name, or "" if it does.
func (g Outages) whyAway(spec *wire.Spec, m *wire.Agreed) string {
	if m.State != directory.Up {
		return "is " + m.State
	}
	if slices.Contains(g.Of.directory.Health().GetNoSlots(), m.Row.Id) {
		return "takes no tasks (hb doctor there says why)"
	}
	for _, impaired := range g.Of.directory.Health().GetMembers() {
		if impaired.Node == m.Row.Id {
			return impaired.Reason
		}
	}
	if g.drainRefuses(spec, m) {
		return "is drained"
	}
	return ""
}

// awaited returns the machines that may run a task or an element, if all of them are away.
func (g Outages) awaited(spec *wire.Spec, target uint64) []*wire.Agreed {
	if m := g.Of.directory.Find(core.NodeID(target)); m != nil {
		if g.whyAway(spec, m) == "" {
			return nil
		}
		return []*wire.Agreed{m}
	}
	if id, up := g.Of.directory.UpByName(spec.On); up && g.whyAway(spec, g.Of.directory.Find(id)) == "" {
		return nil // fast path for the usual case
	}
	for _, m := range serving(g.Of.Directory(), spec) {
		if g.whyAway(spec, m) == "" && Objection(spec, m) == "" {
			return nil
		}
	}
	return append(g.candidates(spec), g.drainedCandidates(spec)...)
}

// waitingParts returns the run, or those of its elements, that are queued for machines which are away.
func (g Outages) waitingParts(run *entry) []*entry {
	spec := run.task.Spec
	switch {
	case spec.Turns != nil:
	case spec.All:
		return slices.DeleteFunc(Runs(g).queued(run), func(e *entry) bool { return g.awaited(spec, e.task.Target) == nil })
	case g.awaited(spec, 0) != nil:
		return Runs(g).queued(run)
	}
	return nil
}

// Stranded returns the runs of a schedule that are queued for machines which are away, and those that keep
// a grant on a silent machine. Each list begins with the oldest.
func (g Outages) Stranded(sc *wire.Schedule) (waiting, silent []core.TaskID) {
	for _, run := range Runs(g).open(sc.GetName()) {
		switch {
		case !belongsTo(run.task, sc.Spec):
		case len(g.silentParts(run)) > 0:
			silent = append(silent, run.id())
		case len(g.waitingParts(run)) > 0:
			waiting = append(waiting, run.id())
		}
	}
	return waiting, silent
}

// after returns the Unix time since+d. If the log's clock has been set back to before since, it returns 0, so
// that the deadline counts as passed.
func (g Outages) after(since int64, d time.Duration) int64 {
	if g.Of.wall < since-int64(leaderSkew) {
		return 0
	}
	return plus(since, int64(d))
}

// delayEnd returns when the jitter or retry delay of a task ends, or 0 if it has none.
func (g Outages) delayEnd(t *wire.Task) int64 {
	if t.NotBeforeNanos == 0 {
		return 0
	}
	return g.Of.delayEnd(t)
}

// Possible reports whether Due can become true before members, their health, their offers or schedules change, or a part of a run fails.
func (g Outages) Possible() bool {
	s := g.Of
	if !g.enabled() || len(s.schedules)+len(s.tasks.runs) == 0 {
		return false
	}
	isDown := func(id core.NodeID) bool { return s.directory.Find(id).State == directory.Down }
	isMissed := func(id core.NodeID) bool {
		m := s.directory.Find(id)
		return m.State == directory.Down && m.ExpectedNanos != 0 || g.isNewlyDown(m)
	}
	anyDown := slices.ContainsFunc(s.directory.MemberIDs(), isDown) || slices.ContainsFunc(s.directory.WorkerIDs(), isMissed)
	anyAway := anyDown || len(g.Unavailable()) > 0
	return anyAway || g.hasPartlyFailedRun() || g.lacksAccounts()
}

// Due reports whether a Release with Outages and these unfit members has work at a Unix time, in nanoseconds.
func (g Outages) Due(now int64, unfit []uint64) bool {
	if len(g.stayedDown(now)) > 0 {
		return true
	}
	return slices.ContainsFunc(g.openRuns(), func(run *entry) bool {
		return len(g.expiredParts(run, now)) > 0 || g.earlyNotice(run, now) != nil || g.unreportedWait(run, now, unfit) != ""
	})
}

// review carries out a Release with Outages.
func (g Outages) review(o *Outcome, unfit []uint64) {
	g.markStayedDown()
	for _, run := range g.openRuns() {
		if o.made >= maxMade/2 { // leave this command's budget for alarms; the next Release continues
			return
		}
		// Each step can end runs.
		if run.task != nil {
			g.endExpired(o, run)
		}
		if run.task != nil {
			g.reportEarly(o, run)
		}
		if run.task != nil {
			g.reportWait(o, run, unfit)
		}
	}
}

// openRuns returns the runs to review, by schedule and age. There are none while the cluster is paused.
func (g Outages) openRuns() []*entry {
	if !g.enabled() || g.Of.paused {
		return nil
	}
	var runs []*entry
	for _, name := range slices.Sorted(maps.Keys(g.Of.tasks.runs)) {
		runs = append(runs, Runs(g).open(name)...)
	}
	return runs
}

// warmUp is how long a member that has just come up may take no tasks without losing a run.
const warmUp = 10 * time.Second

// backlog returns the overlap of a schedule with --no-queue that allows or queues overlapping runs. At
// most one of its runs waits for an unfit, drained or booting machine. Otherwise all would start together when
// the machine is back. For a booting machine, that also holds with --all, but not with --catch-up all.
func (g Outages) backlog(sc *wire.Schedule) overlap {
	queues := !sc.Spec.NoQueue && !sc.Spec.All
	if queues || !g.coversStart(sc, sc.Spec) {
		return overlap{}
	}
	candidates := g.candidates(sc.Spec)
	if g.Of.features >= core.FeaturesClusterStart { // a machine outside a list in --on must not count as free
		candidates = slices.DeleteFunc(candidates, func(m *wire.Agreed) bool { return !selects(sc.Spec, m) })
	}
	limitsUnfit := sc.Spec.NoQueue && g.covers(sc, sc.Spec) && len(g.Unavailable()) > 0
	limitsBooting := sc.CatchUp != CatchUpAll && slices.ContainsFunc(candidates, g.isBooting)
	if !limitsUnfit && !limitsBooting {
		return overlap{}
	}
	// A drain outlasts a restart, so neither the restart nor the warm-up after it admits further runs.
	staysDrained := func(m *wire.Agreed) bool {
		getsRuns := m.State == directory.Up || g.awaits(sc, sc.Spec, m)
		return limitsUnfit && getsRuns && g.drainRefuses(sc.Spec, m)
	}
	isLimited := func(m *wire.Agreed) bool {
		if staysDrained(m) {
			return true
		}
		if m.State == directory.Up {
			return limitsUnfit && g.Of.wall >= g.after(m.SinceNanos, warmUp)
		}
		return limitsBooting && g.isBooting(m)
	}
	v := overlap{busy: map[core.NodeID]bool{}}
	for _, run := range Runs(g).open(sc.Name) {
		if !belongsTo(run.task, sc.Spec) {
			continue
		}
		for _, e := range g.waitingParts(run) {
			for _, m := range g.awaited(e.task.Spec, e.task.Target) {
				if isLimited(m) {
					v.busy[core.NodeID(m.Row.Id)] = true
					v.run = run.task.Id
					v.byNonAdmin = v.byNonAdmin || run.task.ByNonAdmin
				}
			}
		}
	}
	isFree := func(m *wire.Agreed) bool {
		present := m.State == directory.Up || g.isBooting(m)
		return present && !v.busy[core.NodeID(m.Row.Id)]
	}
	waitsForResume := len(v.busy) > 0 && slices.ContainsFunc(candidates, staysDrained)
	hasMachine := limitsBooting || waitsForResume || reachable(g.Of.Directory(), sc.Spec)
	v.whole = hasMachine && !slices.ContainsFunc(candidates, isFree)
	return v
}

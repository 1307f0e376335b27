package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A schedule with --all and OverlapSkip skips only the machines on which an earlier run is still open.
// With --parallel or --drain the machines depend on each other, so the whole run is skipped.

// StillBusy is why a run leaves out such a machine. That is no failure.
const StillBusy = "still busy with an earlier run"

func isBusy(m *wire.Missing) bool { return m.Why == StillBusy }

// skippedBusy reports whether a run has left out a busy machine. Its success then does not show that
// the job works on all machines.
func skippedBusy(t *wire.Task) bool { return slices.ContainsFunc(t.Missing, isBusy) }

// independent reports whether each machine runs a task without regard to the others.
func independent(spec *wire.Spec) bool { return spec.All && spec.Parallel == 0 && spec.Turns == nil }

// overlap is what the open runs of a schedule mean for the next one.
type overlap struct {
	run   []byte               // the ID of the oldest open run, or nil
	whole bool                 // the next run is skipped on all machines
	busy  map[core.NodeID]bool // otherwise, on these
	// byNonAdmin is set if an ordinary user had a hand in an open run, and so in where the next one runs.
	byNonAdmin bool
}

// overlapOf returns the overlap for the next run of a schedule. A run that a user asks for is made for
// all machines or for none, but silent machines do not hold it up.
func overlapOf(s *State, sc *wire.Schedule, byHand bool) (v overlap) {
	if sc.Overlap != OverlapSkip && byHand {
		return v
	}
	if sc.Overlap != OverlapSkip {
		return Outages{s}.backlog(sc)
	}
	perMachine := s.features >= core.FeaturesEachMachine
	last := s.lookup(sc.Task)
	if last != nil && !IsFinal(last.status()) && !(perMachine && isSplitRun(last.task)) {
		return overlap{run: sc.Task, whole: true}
	}
	runs := s.tasks.runs[sc.Name]
	if !perMachine || runs == nil {
		return v
	}
	v.busy = map[core.NodeID]bool{}
	for _, e := range runs.entries() {
		if e != last && !isEarlierRun(e.task, sc) {
			continue
		}
		if v.run == nil {
			v.run = e.task.Id
		}
		v.byNonAdmin = v.byNonAdmin || e.task.ByNonAdmin
		refusesUser := byHand && !Outages{s}.isOnlySilent(e)
		v.whole = v.whole || refusesUser || !independent(sc.Spec) || !independent(e.task.Spec)
		for _, element := range slices.Concat(s.tasks.queuedOf(e), s.tasks.assignedOf(e)) {
			v.busy[core.NodeID(element.task.Target)] = true
		}
	}
	if v.run != nil && !v.whole {
		targets, _ := Outages{s}.split(sc)
		v.whole = !slices.ContainsFunc(targets, func(id core.NodeID) bool { return !v.busy[id] })
	}
	return v
}

// isEarlierRun reports whether an open task with the name of a schedule keeps machines from its next run.
// One that another user has left under that name must not.
func isEarlierRun(t *wire.Task, sc *wire.Schedule) bool {
	return independent(t.Spec) && belongsTo(t, sc.Spec)
}

// skipBusy moves the busy machines from the targets of a new run to its missing ones. It says so in an
// event, and in sc, the schedule's next record.
func (v overlap) skipBusy(s *State, o *Outcome, sc *wire.Schedule, targets []core.NodeID, missing []*wire.Missing) ([]core.NodeID, []*wire.Missing) {
	var free []core.NodeID
	var names []string
	for _, id := range targets {
		if !v.busy[id] {
			free = append(free, id)
			continue
		}
		// A run waits for a machine that may still boot. To --skip-down, that machine is down all the same.
		if m := s.directory.Find(id); sc.Spec.SkipDown && m.GetState() == directory.Down && s.features >= core.FeaturesStayedDown {
			missing = append(missing, &wire.Missing{Node: uint64(id), Name: m.Row.Name, Why: directory.Down, SinceNanos: min(m.SinceNanos, s.wall)})
			continue
		}
		names = append(names, s.directory.NameOf(id))
		missing = append(missing, &wire.Missing{Node: uint64(id), Name: s.directory.NameOf(id), Why: StillBusy})
	}
	sc.BusyRun, sc.BusyOn = nil, ""
	if len(names) > 0 {
		slices.Sort(names)
		sc.BusyRun, sc.BusyOn = v.run, shortened(strings.Join(names, ", "))
		why := "only on " + sc.BusyOn + ": its earlier run " + core.TaskID(v.run).String() + " has not finished"
		o.Events = append(o.Events, Event{"schedule-skipped", sc.Name, why})
	}
	return free, missing
}

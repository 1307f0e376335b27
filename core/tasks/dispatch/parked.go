package dispatch

import (
	"bytes"
	"maps"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A task that its schedule holds back is parked outside its lane, where it would be in the way of the
// schedule's other runs. It returns when the run that it waits for changes, or when any schedule does.
// A task whose files are on a member that is down is parked in the same way; see absence.go.

// gate reports whether a queued task waits for another run of its schedule, which it returns, or for
// the end of a pause. Elements that wait for another run stay in their lane; but see gateIn. For a task
// that waits for its files, it returns the task itself.
func (m *Machine) gate(t *wire.Task) (run core.TaskID, closed bool) {
	l := m.opt.Ledger()
	if (ledger.Runs{Of: l}).IsHeld(t) {
		return core.TaskID{}, true
	}
	if m.awaitsFiles(t) {
		return ledger.WholeID(t), true
	}
	if t.Schedule == "" {
		return core.TaskID{}, false
	}
	earlier, waits := l.EarlierRun(core.TaskID(t.Id))
	if !waits {
		return core.TaskID{}, false
	}
	return core.TaskID(earlier.Id), true
}

// gateIn is gate for the first task of a lane. A user with more than maxJobs jobs has a lane with the
// elements of several runs. One that waits there could stand before the run that it waits for.
func (m *Machine) gateIn(l *lane, t *wire.Task) (run core.TaskID, closed bool) {
	parent := l.tasks.first().parent
	if run, closed = m.gate(t); closed || parent.IsZero() || parent == l.key.job.parent {
		return run, closed
	}
	earlier, waits := m.opt.Ledger().EarlierRun(parent)
	if !waits {
		return core.TaskID{}, false
	}
	return core.TaskID(earlier.Id), true
}

// isGated reports whether a task's schedule, or the absence of its files, holds it back.
func (m *Machine) isGated(t *wire.Task) bool {
	_, closed := m.gate(t)
	return closed
}

// unpark returns the tasks that wait for a run to their lanes.
func (m *Machine) unpark(run core.TaskID) {
	for _, w := range m.queue.parked[run] {
		m.move(w)
	}
	delete(m.queue.parked, run)
}

// unparkAfter returns the tasks to their lanes that a command may have set free.
func (m *Machine) unparkAfter(o *ledger.Outcome) {
	if len(m.queue.parked) == 0 {
		return
	}
	switch o.Command.GetBody().(type) {
	case *wire.Command_SetSchedule, *wire.Command_DropSchedule, *wire.Command_PauseSchedule, *wire.Command_ChangeSchedules:
		byID := func(a, b core.TaskID) int { return bytes.Compare(a[:], b[:]) }
		for _, run := range slices.SortedFunc(maps.Keys(m.queue.parked), byID) {
			m.unpark(run)
		}
	}
	for _, t := range append(slices.Clip(o.Also), o.Task) {
		if t != nil {
			m.unpark(ledger.WholeID(t))
		}
	}
}

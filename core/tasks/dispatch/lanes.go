package dispatch

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/queue"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// This file moves tasks into their lanes, and out of the way while a gate holds them back.

// alertPoll is how often an alert checks whether it must still wait for an older one.
const alertPoll = 500 * time.Millisecond

// enqueue queues a task, unless it is queued already. A task with a delay is set aside until that ends.
func (m *Machine) enqueue(now core.Instant, t *wire.Task) {
	if t.NotBeforeNanos > m.opt.Wall() {
		m.enqueueAt(now, t, now.Add(delayLeft(t, m.opt.Wall())))
	} else if e := m.enter(now, t, now); e != nil {
		m.push(e)
	}
}

// enqueueAfter queues a task once its back-off is over.
func (m *Machine) enqueueAfter(now core.Instant, t *wire.Task, backOff time.Duration) {
	isPaced := ledger.IsCheck(t) && t.Spec.Drains() // by core/tasks/rolling
	if backOff > 0 && !isPaced {
		m.enqueueAt(now, t, now.Add(backOff))
	} else {
		m.enqueue(now, t)
	}
}

func (m *Machine) enqueueAt(now core.Instant, t *wire.Task, at core.Instant) {
	if e := m.enter(now, t, at); e != nil {
		m.queue.SetAside(e, at)
	}
}

// enter is like queue.Queue.Enter, but a task that was given back unstarted keeps the time
// for which it has already yielded to higher priorities.
func (m *Machine) enter(now core.Instant, t *wire.Task, since core.Instant) *queue.Entry {
	e := m.queue.Enter(t, since)
	if e != nil && task.WasOnlyGivenBack(t) {
		waited := time.Duration(max(0, m.opt.Wall()-e.ReadyAt))
		e.YieldsSince = max(m.fleet.Led, now.Add(-waited))
	}
	return e
}

// push puts an entry into its lane, which may be another than before. The task's reservations follow it.
func (m *Machine) push(e *queue.Entry) { m.chooser.Follow(e.ID, m.queue.Push(e).Key) }

// wake returns the entries to their lanes that were set aside until now.
func (m *Machine) wake(now core.Instant) {
	for m.queue.Next() <= now && m.backlog.spend(1) {
		m.push(m.queue.TakeNext())
	}
}

// unpark returns the entries to their lanes that wait for a task.
func (m *Machine) unpark(awaited core.TaskID) {
	for _, e := range m.queue.Unpark(awaited) {
		m.push(e)
	}
}

// unparkAfter returns the entries to their lanes that a command may have set free.
func (m *Machine) unparkAfter(o *ledger.Outcome) {
	if !m.queue.HasParked() {
		return
	}
	switch o.Command.GetBody().(type) {
	case *wire.Command_SetSchedule, *wire.Command_DropSchedule, *wire.Command_PauseSchedule, *wire.Command_ChangeSchedules:
		for _, awaited := range m.queue.Awaited() {
			m.unpark(awaited)
		}
	}
	for _, t := range append(slices.Clip(o.Also), o.Task) {
		if t != nil {
			m.unpark(ledger.WholeID(t))
		}
	}
}

// endAbsences returns the entries to their lanes whose files may be in reach again.
func (m *Machine) endAbsences(now core.Instant) {
	for _, id := range m.gates.EndAbsences(now) {
		m.unpark(id)
	}
}

// waitingRecord returns the record of an entry's task if that is queued and has no plan, or else nil.
func (m *Machine) waitingRecord(e *queue.Entry) *wire.Task {
	if m.fleet.Plan(e.ID) != nil {
		return nil
	}
	return e.Record(m.opt.Ledger())
}

// trim clears the head of a lane. It drops the entries whose tasks no longer wait, parks those that a gate
// parks, and drops the lane if nothing is left. It returns true if a waiting task is now first, and false
// if the lane is empty or the slice is used up.
func (m *Machine) trim(l *queue.Lane) bool {
	for l.Len() > 0 {
		t := m.waitingRecord(l.First())
		var awaited core.TaskID
		if t != nil {
			var parks bool
			awaited, parks = m.parksFirst(l, t)
			if !parks {
				return true
			}
		}
		if !m.backlog.spend(1) {
			return false
		}
		if t != nil {
			m.queue.Park(l.Take(0), awaited)
		} else {
			m.queue.Leave(l.Take(0))
		}
	}
	m.queue.DropIfEmpty(l)
	return false
}

// parksFirst is like gate.Keeper.Parks, for the first task of a lane. A user with more than queue.MaxJobs jobs has
// a lane with the elements of several runs. An element that waits there could stand before the run that it waits for.
func (m *Machine) parksFirst(l *queue.Lane, t *wire.Task) (awaited core.TaskID, parks bool) {
	parent := l.First().Parent
	awaited, parks = m.gates.Parks(t)
	if parks || parent.IsZero() || parent == l.Key.Job.Parent {
		return awaited, parks
	}
	return m.gates.EarlierRun(parent)
}

// prepare brings a task that may start to the head of a lane, and weighs the lane. It returns false if it cannot.
func (m *Machine) prepare(now core.Instant, l *queue.Lane) bool {
	l.SortBySize(m.chooser.StartsBySize(l.Sample()))
	for m.trim(l) {
		e := l.First()
		switch {
		case e.Alarm && m.gates.AwaitsOlderAlert(e.Record(m.opt.Ledger())):
			m.queue.SetAside(l.Take(0), now.Add(alertPoll))
		case l.Key.Keys == "" && m.gates.KeyTaken(e.Spec):
			if !m.backlog.spend(1) {
				return false
			}
			l.Take(0)
			e.AwaitKeys()
			m.push(e)
		case m.gates.IsClosed(&e.Info):
			return false
		default:
			l.Weigh(m.fleet.Length(now, e.Key))
			return true
		}
	}
	return false
}

// trimmedLanes trims the lanes whose first entry matches, and returns those whose first entry then still does.
func (m *Machine) trimmedLanes(match func(*queue.Entry) bool) (lanes []*queue.Lane) {
	for _, l := range m.queue.Lanes() {
		if l.Len() > 0 && match(l.First()) {
			lanes = append(lanes, l)
		}
	}
	return slices.DeleteFunc(lanes, func(l *queue.Lane) bool { return !m.trim(l) || !match(l.First()) })
}

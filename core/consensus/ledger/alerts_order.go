package ledger

import (
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file makes sure that the last message about a job is the true one. An alert contradicts an earlier
// one of the same owner if only one of the two says that the job has recovered.
//
// The dispatcher briefly delays a new alert while older alerts that it contradicts are open. When the new
// alert starts, older queued alerts are cancelled. An older running alert is left alone, because its command
// may be a repair. If it ends after the new alert, the new alert is sent again.

// Contradicted returns the open tasks of the false alerts that a queued alert, or an element of one, contradicts.
func (r Runs) Contradicted(t *wire.Task) []*wire.Task {
	return records(alerts{r.Of}.contradictedBy(t))
}

func (a alerts) contradictedBy(t *wire.Task) []*entry {
	if t.Cause == 0 || !a.followsState() { // without a cause, the task is not an alert
		return nil
	}
	run := a.state.tasks.taskOf(t).task
	sc, _ := a.state.Schedule(run.Schedule)
	return a.contradicted(sc, outboxOf(sc).SentBy(run.Id), run)
}

// contradicted returns the open runs that an alert of sc contradicts. The alert may be nil.
func (a alerts) contradicted(sc *wire.Schedule, alert *wire.OwedAlert, run *wire.Task) []*entry {
	if alert == nil {
		return nil
	}
	var runs []*entry
	for _, other := range a.state.schedules {
		if len(other.Owed) == 0 || !SameOwner(other.Spec, sc.Spec) {
			continue
		}
		if (eventKind(other) == JobRecovered) == (eventKind(sc) == JobRecovered) {
			continue
		}
		for _, earlier := range other.Owed {
			if earlier.Job != alert.Job || !incident.IsStale(earlier) {
				continue
			}
			if e := a.state.lookup(earlier.Task); e != nil && e.task != nil && a.isOlder(e.task, run) {
				runs = append(runs, e)
			}
		}
	}
	return runs
}

// isOlder reports whether one alert was made before another. One command can make both, if it ends several runs.
func (a alerts) isOlder(t, other *wire.Task) bool {
	if t.Order == other.Order && a.state.keepsProblems() {
		return t.Cause < other.Cause
	}
	return t.Order < other.Order
}

// cancelOvertaken cancels the queued alerts that are contradicted by o.Task, which was just assigned.
func (a alerts) cancelOvertaken(o *Outcome) {
	if o.Verdict != nil {
		return
	}
	runs := Runs{a.state}
	for _, run := range a.contradictedBy(o.Task) {
		for _, e := range runs.queued(run) {
			runs.cancelIfStale(o, e)
		}
	}
}

// keepLastWord keeps an alert that task t has sent in the outbox of schedule i, if an older alert that it
// contradicts is still running. The kept alert can then be sent again.
func (a alerts) keepLastWord(i int, alert *wire.OwedAlert, t *wire.Task) {
	if !a.followsState() || t.Status != Succeeded || incident.IsStale(alert) {
		return
	}
	sc := a.state.schedules[i]
	if running := a.contradicted(sc, alert, t); len(running) > 0 {
		a.setOutbox(i, outboxOf(sc).RepeatAfter(alert, running[0].task.Id))
	}
}

// releaseCorrections ends the waits of keepLastWord for a task that has ended.
func (a alerts) releaseCorrections(t *wire.Task) {
	if t.Cause == 0 {
		return
	}
	for i, sc := range a.state.schedules {
		if len(sc.Owed) > 0 {
			a.setOutbox(i, outboxOf(sc).Release(t.Id, a.hasStarted(t), a.state.wall))
		}
	}
}

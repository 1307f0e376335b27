package ledger

import (
	"slices"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A success is no recovery while a newer run has failed. With --all it counts only for the machines on
// which it ran: --skip-down and hb task retry --failed leave out others, where the job may still fail.

// orderOf returns the place of a run among those of its schedule. The retry of an earlier definition
// comes before all runs of the present one.
func orderOf(run *wire.Task, sc *wire.Schedule) uint64 {
	moved := !run.Spec.All && run.Spec.On != sc.Spec.On
	if isByHand(run) && (moved || hasOtherCommand(run, sc)) {
		return min(run.Order, sc.Order)
	}
	return run.Order
}

// noteFailedOrder records in sc, the next record of a schedule, the place of a run that has failed.
func (a alerts) noteFailedOrder(sc *wire.Schedule, order uint64) {
	if a.followsState() {
		sc.FailedOrder = max(sc.FailedOrder, order)
	}
}

// precedesFailure reports whether a newer run of a task's schedule has failed since the last recovery.
func (a alerts) precedesFailure(t *wire.Task) bool {
	sc, known := a.state.Schedule(t.Schedule)
	return known && sc.FailedOrder > orderOf(t, sc)
}

// showsRecovery reports whether a task that has just ended shows that its job fails nowhere.
func (a alerts) showsRecovery(t *wire.Task) bool {
	if !succeededEverywhere(t) || a.precedesFailure(t) {
		return false
	}
	perMachine := a.followsState() && t.Spec.All
	if !perMachine && (!a.owes() || len(t.Missing) == 0) {
		return true
	}
	own, _ := a.state.Schedule(t.Schedule)
	failing := slices.Clone(own.GetFailingOn())
	// Only the alerts know the failures of named tasks, and those from before the upgrade.
	job := incident.JobOf(t.Schedule, t.Spec.Name)
	for _, sc := range a.state.schedules {
		if WaitsForFailing(sc) && heeds(sc, t) {
			failing = append(failing, accountOf(sc).Machines(job)...)
			failing = append(failing, outboxOf(sc).Waiting(job).GetMachines()...)
		}
	}
	if perMachine {
		return !a.failsElsewhere(t, own, failing)
	}
	slices.Sort(failing)
	return !slices.ContainsFunc(t.Missing, func(m *wire.Missing) bool {
		_, fails := slices.BinarySearch(failing, m.Node)
		return fails && !a.isGone(m.Node)
	})
}

// failsElsewhere reports whether a job is still failing on some machine after its task t has ended. A machine in
// failing no longer counts if t has succeeded there, or if the job is no longer meant for it. The job's
// schedule sc is nil for a named task.
func (a alerts) failsElsewhere(t *wire.Task, sc *wire.Schedule, failing []uint64) bool {
	if len(failing) == 0 {
		return false
	}
	job := sc.GetSpec()
	if job == nil { // the names of machines select only for this task
		job = &wire.Spec{Where: t.Spec.Where, Pool: t.Spec.Pool, Need: t.Spec.Need}
	}
	_, succeeded := a.machines(t)
	return slices.ContainsFunc(failing, func(id uint64) bool {
		return !succeeded[id] && !a.isGone(id) && selects(job, a.state.directory.Find(core.NodeID(id)))
	})
}

// failingOn returns the FailingOn of a schedule after a run that shows no recovery.
func (a alerts) failingOn(sc *wire.Schedule, t *wire.Task) []uint64 {
	if !t.Spec.All && a.precedesFailure(t) {
		return sc.FailingOn
	}
	if !a.owes() || !t.Spec.All {
		return nil
	}
	failed, succeeded := a.machines(t)
	if !isFailure(t, a.state.features) {
		failed = nil
	}
	still := slices.DeleteFunc(slices.Clone(sc.FailingOn), func(id uint64) bool { return succeeded[id] })
	return slices.DeleteFunc(incident.Union(still, failed), a.isGone)
}

// isGone reports whether a machine is no longer part of the cluster.
func (a alerts) isGone(id uint64) bool {
	m := a.state.directory.Find(core.NodeID(id))
	return m == nil || m.State == directory.Left
}

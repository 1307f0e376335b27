package ledger

import (
	"slices"

	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A run with --all --skip-down succeeds without the machines that are down or drained. That is no
// recovery of a job that has failed on one of them.

// showsRecovery reports whether a task that has just ended shows that its job fails nowhere.
func (a alerts) showsRecovery(t *wire.Task) bool {
	if !succeededEverywhere(t) {
		return false
	}
	if !a.owes() || len(t.Missing) == 0 {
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
	slices.Sort(failing)
	return !slices.ContainsFunc(t.Missing, func(m *wire.Missing) bool {
		_, fails := slices.BinarySearch(failing, m.Node)
		return fails && !a.isGone(m.Node)
	})
}

// failingOn returns the FailingOn of a schedule after a run that shows no recovery.
func (a alerts) failingOn(sc *wire.Schedule, t *wire.Task) []uint64 {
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

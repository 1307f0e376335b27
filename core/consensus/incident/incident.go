// Package incident keeps the account of an alert schedule: which failures it has reported, and
// which alerts it still owes.
//
// An incident belongs to one job, and for a job with --all to one machine. It begins with a failure.
// It ends when the job succeeds there, or when the job or the machine is removed. One alert task
// reports all incidents that begin in the same run. If that task does not succeed, they count as
// unreported again.
//
// An alert for failing, overdue or recovered is owed until its task has succeeded. It is tried again with
// growing pauses, and dropped when newer news makes it false.
//
// The ledger stores an Account and an Outbox with each schedule. No method changes its receiver.
package incident

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"hb/core/wire"
)

const (
	// MaxReports and maxMachines limit an account. It forgets its oldest reports beyond them, and
	// those incidents are reported again.
	MaxReports  = 2048
	maxMachines = 8192
)

// WholeJob stands in the place of a machine's ID for an incident that belongs to no machine.
const WholeJob = 0

// A Job identifies a schedule, or the tasks of one name that belong to no schedule: those of one owner, or all.
type Job uint64

// JobOf returns the job of a task. The schedule may be empty.
func JobOf(schedule, taskName string) Job {
	if schedule != "" {
		return Job(hash([]byte("schedule " + schedule)))
	}
	return Job(hash([]byte("task " + taskName)))
}

// OwnedJob returns the job of one owner's tasks with a name.
func OwnedJob(taskName, owner string) Job {
	return Job(hash([]byte("owner " + owner + "\x00" + taskName)))
}

func hash(data []byte) uint64 {
	sum := sha256.Sum256(data)
	return binary.BigEndian.Uint64(sum[:])
}

// An Account lists the open incidents that have been reported, oldest first.
type Account []*wire.IncidentReport

// Has reports whether the account has an incident of a job.
func (a Account) Has(job Job) bool {
	return slices.ContainsFunc(a, func(r *wire.IncidentReport) bool { return Job(r.Job) == job })
}

// Machines returns the machines on which a job has a reported incident.
func (a Account) Machines(job Job) (machines []uint64) {
	for _, r := range a {
		if Job(r.Job) == job {
			machines = append(machines, r.Machines...)
		}
	}
	return machines
}

// Unreported returns those of the machines on which a job has no reported incident.
func (a Account) Unreported(job Job, machines []uint64) []uint64 {
	reported := map[uint64]bool{}
	for _, machine := range a.Machines(job) {
		reported[machine] = true
	}
	return slices.DeleteFunc(slices.Clone(machines), func(machine uint64) bool { return reported[machine] })
}

// Report adds the incidents of a job on some machines, which the task with the ID alert reports.
func (a Account) Report(job Job, machines []uint64, alert []byte) Account {
	keepFrom, total := len(a), len(machines)
	for keepFrom > 0 && len(a)-keepFrom+1 < MaxReports {
		total += len(a[keepFrom-1].Machines)
		if total > maxMachines {
			break
		}
		keepFrom--
	}
	return append(slices.Clone(a[keepFrom:]), &wire.IncidentReport{Job: uint64(job), Machines: machines, Alert: hash(alert)})
}

// Rename gives the incidents of one job to another.
func (a Account) Rename(from, to Job) Account {
	a = slices.Clone(a)
	for i, r := range a {
		if Job(r.Job) == from {
			a[i] = &wire.IncidentReport{Job: uint64(to), Machines: r.Machines, Alert: r.Alert}
		}
	}
	return a
}

// Withdraw removes the incidents that the task with the ID alert has failed to report.
func (a Account) Withdraw(alert []byte) Account {
	failed := hash(alert)
	return a.without(func(r *wire.IncidentReport, _ uint64) bool { return r.Alert == failed })
}

// CloseJob ends all incidents of a job.
func (a Account) CloseJob(job Job) Account {
	return a.without(func(r *wire.IncidentReport, _ uint64) bool { return Job(r.Job) == job })
}

// CloseOn ends the incidents of a job on some machines.
func (a Account) CloseOn(job Job, machines map[uint64]bool) Account {
	return a.without(func(r *wire.IncidentReport, machine uint64) bool { return Job(r.Job) == job && machines[machine] })
}

// CloseMachine ends all incidents on a machine.
func (a Account) CloseMachine(removed uint64) Account {
	return a.without(func(_ *wire.IncidentReport, machine uint64) bool { return machine == removed })
}

// without returns the account without the incidents that match. It shares the unchanged reports with a.
func (a Account) without(matches func(r *wire.IncidentReport, machine uint64) bool) Account {
	var kept Account
	for _, r := range a {
		ends := func(machine uint64) bool { return matches(r, machine) }
		if slices.ContainsFunc(r.Machines, ends) {
			r = &wire.IncidentReport{Job: r.Job, Machines: slices.DeleteFunc(slices.Clone(r.Machines), ends), Alert: r.Alert}
		}
		if len(r.Machines) > 0 {
			kept = append(kept, r)
		}
	}
	return kept
}

package jobstate

import (
	"fmt"
	"slices"

	"hb/core/wire"
)

// A Table forgets the jobs that changed longest ago when it has more jobs or problems than this.
const (
	MaxJobs     = 2048
	maxProblems = 16384
)

// A Table holds the states of the jobs that have no schedule to keep one: the tasks of one name and owner.
// No method changes its receiver.
type Table []*wire.TaskJob

// Get returns the state of a job.
func (t Table) Get(name, owner string) *wire.JobState {
	for _, job := range t {
		if job.Name == name && job.Owner == owner {
			return job.State
		}
	}
	return nil
}

// Put returns the table with a new state of a job.
func (t Table) Put(name, owner string, state *wire.JobState) Table {
	t = slices.DeleteFunc(slices.Clone(t), func(job *wire.TaskJob) bool { return job.Name == name && job.Owner == owner })
	if state == nil {
		return t
	}
	t = append(t, &wire.TaskJob{Name: name, Owner: owner, State: state})
	total := 0
	for i, job := range slices.Backward(t) {
		for _, p := range job.State.Problems {
			total += len(p.Machines)
		}
		if kept := len(t) - i; kept > MaxJobs || kept > 1 && total > maxProblems {
			return t[i+1:]
		}
	}
	return t
}

// Delete returns the table without the jobs of a name.
func (t Table) Delete(name string) Table {
	return slices.DeleteFunc(slices.Clone(t), func(job *wire.TaskJob) bool { return job.Name == name })
}

// Check returns an error if a job has no state, or one that [Check] refuses.
func (t Table) Check() error {
	for _, job := range t {
		if job.State == nil {
			return fmt.Errorf("job %q has no state", job.Name)
		}
		if err := Check(job.State); err != nil {
			return fmt.Errorf("job %q: %w", job.Name, err)
		}
	}
	return nil
}

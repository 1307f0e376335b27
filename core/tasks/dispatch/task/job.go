package task

import (
	"bytes"
	"cmp"

	"hb/core"
	"hb/core/wire"
)

// A User names a user's tasks for one pool, or those without a pool. Slots that a pool's workers
// never give back thus cost the user nothing elsewhere.
type User struct{ Name, Pool string }

// UserOf returns the user of a task.
func UserOf(spec *wire.Spec) User { return User{spec.GetBy(), spec.GetPool()} }

// A Job names the elements of one task, the tasks of one schedule, or all other tasks of a user.
type Job struct {
	User     User
	Parent   core.TaskID
	Schedule string
	Origin   string // the tasks that a pool's events start are a job of their own
}

// JobOf returns the job of a task.
func JobOf(t *wire.Task) Job {
	job := Job{User: UserOf(t.GetSpec()), Schedule: t.GetSchedule(), Origin: t.GetOrigin()}
	copy(job.Parent[:], t.GetParent())
	return job
}

// Compare orders jobs by their names.
func (j Job) Compare(o Job) int {
	return cmp.Or(
		cmp.Compare(j.User.Name, o.User.Name),
		cmp.Compare(j.User.Pool, o.User.Pool),
		CompareIDs(j.Parent, o.Parent),
		cmp.Compare(j.Schedule, o.Schedule),
		cmp.Compare(j.Origin, o.Origin),
	)
}

// CompareIDs orders tasks by their IDs.
func CompareIDs(a, b core.TaskID) int { return bytes.Compare(a[:], b[:]) }

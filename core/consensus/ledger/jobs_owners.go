package ledger

import (
	"hb/core"
	"hb/core/consensus/incident"
	"hb/core/wire"
)

// This file says whose tasks of one name form a job. A schedule is one job whoever owns it.

// ownerOf returns whose tasks form one job with a task of the same name. Without owners_only, all do.
func (j jobs) ownerOf(spec *wire.Spec) string {
	switch {
	case !audience(j).isPrivate(spec):
		return ""
	case isAdminsWork(spec):
		return "root"
	}
	return spec.By
}

// accountOwner returns the owner under which the accounts and outboxes of alerts list the job of a task, or "".
func (j jobs) accountOwner(t *wire.Task) string {
	if t.Schedule != "" || j.state.features < core.FeaturesUsersApart {
		return ""
	}
	return j.ownerOf(t.Spec)
}

// of returns the job of a task.
func (j jobs) of(t *wire.Task) incident.Job {
	return jobEvent{schedule: t.Schedule, task: t.Spec.Name, owner: j.accountOwner(t)}.job()
}

// event is endEvent for the events that alerts keep an account of.
func (j jobs) event(kind string, t *wire.Task) jobEvent {
	ev := endEvent(kind, t)
	ev.owner = j.accountOwner(t)
	return ev
}

// adopt gives the job of an ended task the incident that was recorded for it without an owner: below
// core.FeaturesUsersApart, or while the users shared their jobs.
func (j jobs) adopt(t *wire.Task) {
	s := j.state
	owner := j.accountOwner(t)
	if owner == "" {
		return
	}
	name := t.Spec.Name
	own := s.taskJobs.Get(name, owner)
	shared := s.taskJobs.Get(name, "")
	takesShared := shared != nil && own == nil && j.hasCaused(t, shared)
	if takesShared {
		s.taskJobs = s.taskJobs.Put(name, "", nil).Put(name, owner, shared)
	}
	// The owner's alerts may also list an incident whose state is not shared, or whose latest failure is another user's.
	// But that other user's incident remains a matter for the alerts of administrators.
	concernsOwner := own != nil || t.Status == Succeeded
	isOthers := shared != nil && isAdminsWork(t.Spec)
	for i, sc := range s.schedules {
		if len(sc.Reports)+len(sc.Owed) == 0 {
			continue
		}
		isOwn := SameParty(sc.Spec, t.Spec) && concernsOwner && !isOthers
		if isOwn || takesShared && (audience{s}).mayHear(sc, t.Spec) {
			from := incident.JobOf("", name)
			to := incident.OwnedJob(name, owner)
			alerts{s}.setAccount(i, accountOf(sc).Rename(from, to))
			alerts{s}.setOutbox(i, outboxOf(sc).Rename(from, to))
		}
	}
}

// hasCaused reports whether the owner of a task has caused the newest problem of a job without an owner. If the failed
// task has moved to the history, the state still tells an administrator from an ordinary user.
func (j jobs) hasCaused(t *wire.Task, state *wire.JobState) bool {
	if len(state.Problems) > 0 {
		if failed := j.state.lookup(state.Problems[0].Cause.GetTask()); failed != nil {
			return SameParty(failed.spec(), t.Spec)
		}
	}
	return state.ByNonAdmin != ByAdmin(t.Spec)
}

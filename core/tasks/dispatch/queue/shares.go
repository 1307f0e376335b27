package queue

import (
	"cmp"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// MaxJobs is how many jobs of one user have a share of their own. Further ones join the user's
// single tasks, which bounds the number of lanes.
const MaxJobs = 32

// A share is what a user or a job has of the cluster.
type share struct {
	slots  int   // of its open grants and plans
	served int64 // the turn in which it last got one
}

// compare orders shares by who is next: the one with fewer slots, then the one served longer ago.
func (s share) compare(o share) int {
	return cmp.Or(cmp.Compare(s.slots, o.slots), cmp.Compare(s.served, o.served))
}

type userShare struct {
	share
	jobs     int
	promoted []core.TaskID // its tasks that went first because they were overdue, and have not ended
}

// A jobShare exists while a job has a lane, a plan or a grant.
type jobShare struct {
	share
	key   task.Job
	user  *userShare
	lanes int
	open  heap[*Lane] // during a Contest, its lanes that may still get a slot
}

// compare orders jobs by who is next: first by their users, then among one user's.
func (j *jobShare) compare(o *jobShare) int {
	return cmp.Or(j.user.compare(o.user.share), j.share.compare(o.share))
}

// shares holds the accounts of fair share.
type shares struct {
	users map[task.User]*userShare
	jobs  map[task.Job]*jobShare
	turn  int64 // grows by two with each plan
}

// job returns the share of a job, and creates it if need be. A newcomer goes before the one that
// was served last, but not before others, so that a stream of newcomers starves nobody.
func (s *shares) job(key task.Job) *jobShare {
	if j := s.jobs[key]; j != nil {
		return j
	}
	newcomer := share{served: s.turn - 1}
	user := s.users[key.User]
	if user == nil {
		user = &userShare{share: newcomer}
		s.users[key.User] = user
	}
	singles := task.Job{User: key.User}
	if user.jobs >= MaxJobs && key.Schedule == "" && key != singles {
		return s.job(singles)
	}
	user.jobs++
	s.jobs[key] = &jobShare{share: newcomer, key: key, user: user, open: heap[*Lane]{less: earlier}}
	return s.jobs[key]
}

// add changes the slots and lanes of a job, and forgets a job that has neither.
func (s *shares) add(j *jobShare, slots, lanes int) {
	j.slots += slots
	j.user.slots += slots
	j.lanes += lanes
	if j.slots > 0 || j.lanes > 0 {
		return
	}
	delete(s.jobs, j.key)
	j.user.jobs--
	if j.user.jobs == 0 {
		delete(s.users, j.key.User)
	}
}

// Hold counts slots for a job. It returns the job whose share has them, which Release needs.
func (q *Queue) Hold(job task.Job, slots int) task.Job {
	j := q.shares.job(job)
	q.shares.add(j, slots, 0)
	return j.key
}

// Charge is like Hold, and also counts that the job has had its turn.
func (q *Queue) Charge(job task.Job, slots int) task.Job {
	job = q.Hold(job, slots)
	j := q.shares.jobs[job]
	q.shares.turn += 2
	j.served = q.shares.turn
	j.user.served = q.shares.turn
	return job
}

// Release undoes Hold or Charge, given the job that they have returned.
func (q *Queue) Release(job task.Job, slots int) { q.shares.add(q.shares.jobs[job], -slots, 0) }

// Slots returns how many slots a user has.
func (q *Queue) Slots(user task.User) int {
	if u := q.shares.users[user]; u != nil {
		return u.slots
	}
	return 0
}

// NumShares returns how many users and jobs have a share.
func (q *Queue) NumShares() int { return len(q.shares.users) + len(q.shares.jobs) }

// ServedLongerAgo orders lanes by the last turns of their users, and then of their jobs, whatever slots these have.
func ServedLongerAgo(a, b *Lane) int {
	return cmp.Or(cmp.Compare(a.job.user.served, b.job.user.served), cmp.Compare(a.job.served, b.job.served))
}

// Ahead estimates how many tasks of each user go before a queued task, and returns how many slots each
// user has. BySize says that the task's list starts with its largest lines. Both maps are nil if the
// task's job is unknown.
func (q *Queue) Ahead(t *wire.Task, bySize bool) (ahead, slots map[string]int) {
	own := cmp.Or(q.shares.jobs[task.JobOf(t)], q.shares.jobs[task.Job{User: task.UserOf(t.Spec)}])
	if own == nil {
		return nil, nil
	}
	state := q.opt.Ledger()
	self := &Entry{Info: task.Describe(state, t, 0), rank: rankOf(t)}
	precedes := orderOf(bySize) // a lane is sorted only when a slot is free
	position := 0
	for _, l := range q.sorted {
		if l.job != own {
			continue
		}
		for _, e := range l.entries.items {
			if precedes(e, self) && e.Record(state) != nil {
				position++
			}
		}
	}
	waiting := map[*jobShare]int{} // counted only as far as they can be ahead
	for _, l := range q.sorted {
		for _, e := range l.entries.items {
			if l.job == own || waiting[l.job] > position {
				break
			}
			if e.Record(state) != nil {
				waiting[l.job]++
			}
		}
	}
	ahead = map[string]int{t.Spec.By: position}
	for j, n := range waiting { // sums are the same in any order
		turns := position // jobs take turns
		if j.compare(own) < 0 {
			turns++
		}
		ahead[j.key.User.Name] += min(n, turns)
	}
	slots = map[string]int{}
	for key, user := range q.shares.users { // sums are the same in any order
		slots[key.Name] += user.slots
	}
	return ahead, slots
}

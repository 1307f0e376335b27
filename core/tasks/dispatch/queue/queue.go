package queue

import (
	"cmp"
	"maps"
	"slices"
	"unique"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// Options configures a Queue.
type Options struct {
	// Ledger returns the ledger as it is now.
	Ledger func() *ledger.State
	// Length estimates the length of a task.
	Length func(estimate.Key) estimate.Length
	// PartOfLargest returns an amount divided by the most that a machine of a pool has.
	PartOfLargest func(pool string, a *wire.Amount) float64
}

// A Queue holds every task that could be assigned. Each is in a lane, set aside until some time, or
// parked until another task changes. The entry of a task that no longer waits stays until its turn comes.
type Queue struct {
	opt     Options
	lanes   map[task.Lane]*Lane
	sorted  []*Lane // by key
	aside   heap[*Entry]
	parked  map[core.TaskID][]*Entry
	tickets map[ticket]bool // of all entries
	shares  shares
}

// A ticket identifies an entry. The task's ID alone does not: the entry of a cancelled task may
// still be there when a later task gets that ID.
type ticket struct {
	id    core.TaskID
	order uint64
}

// An Entry is a task in the queue.
type Entry struct {
	task.Info
	// Alarm says that the task may take one of the extra slots for alarms.
	Alarm bool
	// Deferred is when it first let others go ahead for a faster machine, or core.Never.
	Deferred core.Instant

	rank     int64
	needSize float64      // the sum of the parts that it needs of the largest machines
	until    core.Instant // while it is set aside
	// These are as in task.Lane.
	group  unique.Handle[task.Group]
	splits int
	kind   int
	needs  string
	keys   string
	apart  string
}

// New returns an empty queue.
func New(opt Options) *Queue {
	sooner := func(a, b *Entry) bool {
		return a.until < b.until || a.until == b.until && a.Order < b.Order
	}
	return &Queue{
		opt:     opt,
		lanes:   map[task.Lane]*Lane{},
		aside:   heap[*Entry]{less: sooner},
		parked:  map[core.TaskID][]*Entry{},
		tickets: map[ticket]bool{},
		shares:  shares{users: map[task.User]*userShare{}, jobs: map[task.Job]*jobShare{}},
	}
}

// Len returns the number of entries.
func (q *Queue) Len() int { return len(q.tickets) }

// Enter returns a new entry for a task that waits since the given time, or nil if the task has one.
// The caller must pass it to Push or SetAside.
func (q *Queue) Enter(t *wire.Task, since core.Instant) *Entry {
	key := ticket{core.TaskID(t.Id), t.Order}
	if q.tickets[key] {
		return nil
	}
	q.tickets[key] = true
	l := q.opt.Ledger()
	e := &Entry{
		Info:     task.Describe(l, t, since),
		Alarm:    task.IsAlarm(l, t),
		Deferred: core.Never,
		rank:     rankOf(t),
		needs:    q.NeedClass(t.Spec),
	}
	e.group = unique.Make(task.GroupOf(&e.Info, e.Alarm))
	e.kind = q.kindOf(&e.Info)
	for _, a := range t.Spec.Need {
		e.needSize += q.opt.PartOfLargest(t.Spec.Pool, a)
	}
	return e
}

// Leave forgets an entry that was taken out of its lane for good.
func (q *Queue) Leave(e *Entry) { delete(q.tickets, ticket{e.ID, e.Order}) }

// Push adds an entry to its lane, which it creates if need be, and returns that lane.
func (q *Queue) Push(e *Entry) *Lane {
	job := q.shares.job(e.Job())
	key := task.Lane{Group: e.group, Kind: e.kind, Needs: e.needs, Splits: e.splits, Job: job.key, Keys: e.keys, Apart: e.apart}
	l := q.lanes[key]
	if l == nil {
		q.shares.add(job, 0, 1)
		l = &Lane{Key: key, job: job, weighed: e, entries: heap[*Entry]{less: before}}
		q.lanes[key] = l
		at, _ := slices.BinarySearchFunc(q.sorted, key, func(l *Lane, k task.Lane) int { return l.Key.Compare(k) })
		q.sorted = slices.Insert(q.sorted, at, l)
	}
	l.push(e)
	return l
}

// DropIfEmpty forgets a lane that has no entries, and to which none will return.
func (q *Queue) DropIfEmpty(l *Lane) {
	if l.Len() > 0 || l.lent > 0 || q.lanes[l.Key] != l {
		return
	}
	delete(q.lanes, l.Key)
	q.shares.add(l.job, 0, -1)
	q.sorted = slices.DeleteFunc(q.sorted, func(other *Lane) bool { return other == l })
}

// Lanes returns all lanes, sorted by key. Some may be empty. Push and DropIfEmpty change the slice.
func (q *Queue) Lanes() []*Lane { return q.sorted }

// Lane returns the lane with a key, or nil.
func (q *Queue) Lane(key task.Lane) *Lane { return q.lanes[key] }

// Find returns the entry of a task and its lane, or nil if the task is in no lane.
func (q *Queue) Find(t *wire.Task) (*Entry, *Lane) {
	if len(t.Id) == 0 {
		return nil, nil
	}
	for _, l := range q.sorted {
		if l.Key.Job.User != task.UserOf(t.Spec) {
			continue
		}
		for _, e := range l.entries.items {
			if e.ID == core.TaskID(t.Id) {
				return e, l
			}
		}
	}
	return nil, nil
}

// WaitOf returns how long a lane has waited. It reports false if there is no such lane.
func (q *Queue) WaitOf(key task.Lane) (task.Wait, bool) {
	l := q.lanes[key]
	if l == nil {
		return task.Wait{}, false
	}
	wait := task.Wait{Turn: l.age.turn, Since: core.Never, ShortSince: l.shortSince}
	if l.Len() > 0 {
		wait.Since = l.WaitsSince()
	}
	return wait, true
}

// Work returns how many seconds the tasks should take that may run on the same machines as those of a lane.
// For the zero lane, it counts the tasks that may run anywhere.
func (q *Queue) Work(key task.Lane) (seconds float64) {
	group := cmp.Or(key.Group, unique.Make(task.Group{}))
	for _, l := range q.sorted {
		if l.Key.Group == group {
			seconds += l.work()
		}
	}
	return seconds
}

// SetAside keeps an entry out of the lanes until some time.
func (q *Queue) SetAside(e *Entry, until core.Instant) {
	e.until = until
	q.aside.push(e)
}

// Next returns when the first entry that was set aside is due, or core.Never.
func (q *Queue) Next() core.Instant {
	if q.aside.len() == 0 {
		return core.Never
	}
	return q.aside.first().until
}

// TakeNext removes the entry of which Next tells, and returns it.
func (q *Queue) TakeNext() *Entry { return q.aside.pop() }

// AsideUntil returns until when a task is set aside, and reports whether it is.
func (q *Queue) AsideUntil(id core.TaskID) (core.Instant, bool) {
	for _, e := range q.aside.items {
		if e.ID == id {
			return e.until, true
		}
	}
	return 0, false
}

// Park keeps an entry out of the lanes until Unpark is called for the awaited task.
func (q *Queue) Park(e *Entry, awaited core.TaskID) { q.parked[awaited] = append(q.parked[awaited], e) }

// HasParked reports whether any entry is parked.
func (q *Queue) HasParked() bool { return len(q.parked) > 0 }

// Awaited returns the tasks for which entries are parked, sorted.
func (q *Queue) Awaited() []core.TaskID {
	return slices.SortedFunc(maps.Keys(q.parked), task.CompareIDs)
}

// Unpark removes the entries that are parked for a task, and returns them.
func (q *Queue) Unpark(awaited core.TaskID) []*Entry {
	entries := q.parked[awaited]
	delete(q.parked, awaited)
	return entries
}

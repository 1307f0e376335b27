package place

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/machinekit/overload"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/tasks/exclude"
)

// A Queue tells a Chooser about the other tasks that wait.
type Queue interface {
	// WaitOf returns how long a lane has waited. It reports false if there is no such lane.
	WaitOf(task.Lane) (task.Wait, bool)
	// Work returns how many seconds the tasks should take that may run on the same machines as those of a lane.
	Work(task.Lane) float64
}

// Options configures a Chooser. The fields are as in dispatch.Options.
type Options struct {
	Ledger    func() *ledger.State
	Wall      func() int64
	Overload  *overload.Gauge
	CountFrom func(core.Instant) core.Instant
}

// A Chooser chooses among the hosts of a fleet. It holds the reservations, and what it has learned from results.
type Chooser struct {
	opt     Options
	fleet   *fleet.Fleet
	queue   Queue
	filters filterSets

	reservations []*Reservation // the oldest first
	reserved     map[*fleet.Host][]*Reservation
	failures     exclude.Tracker
	traffic      map[core.TaskID]*listTraffic // by list
	refusals     map[refusal]core.Instant     // until when each counts

	// These save allocations.
	matches []*fleet.Host
	plain   Request
}

// New returns a chooser that has learned nothing.
func New(f *fleet.Fleet, q Queue, opt Options) *Chooser {
	return &Chooser{
		opt:      opt,
		fleet:    f,
		queue:    q,
		filters:  newFilterSets(),
		reserved: map[*fleet.Host][]*Reservation{},
		refusals: map[refusal]core.Instant{},
		traffic:  map[core.TaskID]*listTraffic{},
	}
}

// A Request is a task that is to be placed at one moment.
type Request struct {
	*task.Info
	Lane   task.Lane
	Length estimate.Length
	// Deferred is when the task first let others go ahead for a faster host. It is at most the present.
	Deferred core.Instant
	// Behind says that the task is not the first of its lane, and has no part in the lane's reservations.
	Behind bool

	now     core.Instant
	isAlarm bool
	avoidance
}

// NewRequest returns the request for a task in a lane, with the hosts that it avoids now.
func (c *Chooser) NewRequest(now core.Instant, t *task.Info, lane task.Lane) *Request {
	r := &Request{Info: t, Lane: lane, Length: c.fleet.Length(now, t.Key), Deferred: now, now: now}
	c.avoid(r)
	return r
}

// Plain returns a request that avoids no host and has no length, which is enough to run the filters.
// It costs no allocation, and is valid until the next call.
func (c *Chooser) Plain(t *task.Info, lane task.Lane) *Request {
	c.plain = Request{Info: t, Lane: lane}
	return &c.plain
}

// prefersIdle reports whether the task has --prefer idle.
func (r *Request) prefersIdle() bool { return r.Spec.Prefer == ledger.PreferIdle }

// hostsThat returns the hosts that match, in a slice that the next call reuses.
func (c *Chooser) hostsThat(match func(*fleet.Host) bool) []*fleet.Host {
	c.matches = c.matches[:0]
	for _, h := range c.fleet.Hosts() {
		if match(h) {
			c.matches = append(c.matches, h)
		}
	}
	return c.matches
}

// ForgetHost forgets what was learned about a host.
func (c *Chooser) ForgetHost(h *fleet.Host) {
	c.failures.Forgive(h.ID, func(exclude.Job) bool { return true })
	for len(c.reserved[h]) > 0 {
		c.Cancel(c.reserved[h][0])
	}
}

package sim

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// The bounds on how long a task waits behind another user's list, whose lines take lineTime.
const (
	lineTime = 3 * time.Second
	// slotBound allows for a line to end and for the tasks that go first.
	slotBound = 2 * lineTime
	// memberBound adds the minute after which a member is kept for a task, and its draining.
	memberBound = time.Minute + 2*slotBound
	// failoverBound is added for a task that waits while the leader crashes.
	failoverBound = 10 * time.Second
)

// A waiter is a task that must start within a bound.
type waiter struct {
	what  string
	id    core.TaskID
	since time.Duration
	bound time.Duration
}

// A fairnessCheck follows tasks from when they are in the log until they start.
type fairnessCheck struct {
	t       *testing.T
	w       *World
	waiters []waiter
	fired   map[core.TaskID]bool // the tasks of schedules that it has seen
}

// submit submits a task of a user through the leader.
func (c *fairnessCheck) submit(user string, bound time.Duration, need ...*wire.Amount) core.TaskID {
	c.t.Helper()
	spec := &wire.Spec{Name: user, By: user, Argv: []string{Work, "200ms"}, Need: need, Retries: 1}
	id := submitSpec(c.t, c.w, c.w.Leader(), spec)
	c.waiters = append(c.waiters, waiter{"a task of " + user, id, c.w.now, bound})
	return id
}

// pass lets time pass, and fails the test if a task waits beyond its bound.
func (c *fairnessCheck) pass(d time.Duration) {
	c.t.Helper()
	for end := c.w.now + d; c.w.now < end; {
		pass(c.t, c.w, 250*time.Millisecond)
		for _, task := range c.w.referee.ledger.Tasks() {
			if id := core.TaskID(task.Id); task.Schedule != "" && !c.fired[id] {
				c.fired[id] = true
				c.waiters = append(c.waiters, waiter{"a task of the schedule", id, c.w.now, slotBound})
			}
		}
		var left []waiter
		for _, x := range c.waiters {
			if len(c.w.Task(x.id).GetAttempts()) > 0 {
				continue
			}
			if waited := c.w.now - x.since; waited > x.bound {
				c.t.Fatalf("%s has waited for %v, want at most %v", x.what, waited, x.bound)
			}
			left = append(left, x)
		}
		c.waiters = left
	}
}

// crashLeader kills the leader, and restarts it when another leads. A new leader counts the
// time that a task has waited anew, so the bounds begin again.
func (c *fairnessCheck) crashLeader() {
	c.t.Helper()
	dead := c.w.Leader()
	c.w.Kill(dead)
	until(c.t, c.w, failoverBound, func() bool { return c.w.Leader() >= 0 && c.w.Leader() != dead })
	c.w.Restart(dead)
	for i := range c.waiters {
		c.waiters[i].since = c.w.now
	}
}

// While one user's list fills every slot, other users' tasks, a schedule of the same user and a
// task that needs a whole member start within their bounds, before and after the leader crashes.
func TestNothingStarvesBehindALongList(t *testing.T) {
	skipIfShort(t)
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			luck := rand.New(rand.NewPCG(seed, 0))
			w := startCluster(t, 340+seed, 3)
			whole := &wire.Amount{Name: wire.Processors, Amount: 1000 * uint64(w.options.Slots)}
			for i := range w.hosts {
				w.equip(i, []*wire.Amount{whole})
			}
			c := &fairnessCheck{t: t, w: w, fired: map[core.TaskID]bool{}}
			list := submitSpec(t, w, 0, &wire.Spec{
				Name: "list", By: "sam", Argv: []string{Work, lineTime.String()},
				Array: 600, Items: &wire.Blob{Id: make([]byte, 32), Size: 9}, MaxFailures: -1, Retries: 9,
			})
			sc := tick("tick", "@every 10s")
			sc.Spec.By = "sam"
			everyFewSeconds(t, w, sc)

			const rounds = 30 // of 7 s on average
			var wide []core.TaskID
			for round := range rounds {
				c.submit([]string{"sue", "rita"}[luck.IntN(2)], slotBound)
				switch round {
				case 1, rounds/2 - 1:
					wide = append(wide, c.submit("walt", memberBound, whole))
				case rounds / 2:
					c.crashLeader()
				}
				c.pass(5*time.Second + time.Duration(luck.Int64N(int64(4*time.Second))))
			}
			c.pass(slotBound)
			ends(t, w, lineTime, ledger.Succeeded, wide...)

			// The list must have been in the way all the time.
			full := int(w.now/lineTime) * w.options.Slots * len(w.hosts)
			if p := w.Task(list); ledger.IsFinal(p.Status) || int(p.Done) < full*3/4 || len(c.fired) < rounds/2 {
				t.Errorf("the list is %s after %d of %d possible lines, and the schedule has fired %d times", p.Status, p.Done, full, len(c.fired))
			}
		})
	}
}

package dispatch

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// longestIdle runs jobs of random lengths on members whose reports have nothing to do with their
// changing speeds. It returns the longest time in which a member with a free slot got no task,
// although one waited that was not in its back-off.
func longestIdle(t *testing.T, seed uint64, names int, broken bool) (longest time.Duration) {
	const members, tasks = 3, 80
	luck := rand.New(rand.NewPCG(seed, 1))
	d := newCurrentDesk(t, 2, 2, 2)
	scale := math.Pow(200, luck.Float64())
	var slowness [members + 1]float64
	var idle [members + 1]time.Duration
	ends := map[core.Fence]core.Instant{}
	for step, n := 0, 0; n < tasks || d.state.Open() > 0; step++ {
		if step > 200_000 {
			t.Fatalf("seed %d: %d tasks never end", seed, d.state.Open())
		}
		for id := 1; id <= members && step%int(100*scale) == 0; id++ {
			slowness[id] = math.Pow(10, luck.Float64())
			d.do(Heard{Node: core.NodeID(id), Known: true, Load: core.Load{Slots: 2, BusyPermille: uint16(luck.IntN(1000)), Strength: uint16(luck.IntN(4000))}})
			d.settle()
		}
		if n < tasks && luck.Float64()*scale < 1 {
			n++
			d.submit(n, &wire.Spec{Name: fmt.Sprint("job", n%names), Argv: []string{"sh"}, Retries: uint32(luck.IntN(2)), Priority: luck.Int32N(3) - 1})
			d.settle()
		}
		for _, task := range d.state.OpenGrants() {
			a := ledger.OpenAttempt(task)
			f, r := core.Fence(a.Fence), took(time.Duration(int64(d.now)-a.GrantedNanos))
			if ends[f] == 0 {
				ends[f], idle[a.Node] = d.now.Add(fleet.Duration(scale*slowness[a.Node]*(1+luck.Float64()))), 0
			}
			r.CpuNanos = (r.EndedNanos - r.StartedNanos) * int64(seed%2)
			if broken && a.Node == members {
				r.Exit = 1
			}
			if d.now >= ends[f] || r.Exit != 0 {
				d.apply(finish(number(task.Id), f, r))
				d.settle()
			}
		}
		for id := 1; id <= members; id++ {
			idle[id] += time.Second
			if len(d.state.OpenOn(core.NodeID(id))) >= 2 || d.state.Waiting() == d.backingOff() {
				idle[id] = 0
			}
			longest = max(longest, idle[id])
		}
		d.after(time.Second)
		d.settle()
	}
	return longest
}

// The limits are those of hb-limits(7), plus the steps in which the test looks.
func TestNoTaskWaitsBesideAFreeSlotForLongerThanTheManualSays(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the longest wait beside a free slot is NOT tested in this run")
	}
	for name, c := range map[string]struct {
		names  int
		broken bool
		limit  time.Duration
	}{
		"no job repeats": {1000, false, 0},
		"jobs repeat":    {2, false, time.Minute + 2*time.Second},
		"a member fails": {2, true, 10*time.Minute + 2*time.Second},
	} {
		var longest time.Duration
		for seed := range uint64(20) {
			if longest = max(longest, longestIdle(t, seed, c.names, c.broken)); longest > c.limit {
				t.Fatalf("%s, seed %d: a slot stayed empty for %v", name, seed, longest)
			}
		}
		if longest < c.limit/2 {
			t.Errorf("%s: the longest wait is %v, which does not test the limit", name, longest)
		}
	}
}

// backingOff returns how many queued tasks are set aside.
func (d *desk) backingOff() (n int) {
	for _, t := range d.state.QueuedTasks() {
		if _, isAside := d.queue.AsideUntil(core.TaskID(t.Id)); isAside {
			n++
		}
	}
	return n
}

package sim

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/notice"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A cost counts what a node does. Each append to the log or the journal is one sync.
type cost struct{ allocs, syncs, messages float64 }

// measureCost returns the cost of each host while do runs.
func measureCost(w *World, do func()) []cost {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // makes ReadMemStats cheap
	costs := make([]cost, len(w.hosts))
	var before, after runtime.MemStats
	w.metered = func(h *host, ev node.Event) []node.Effect {
		runtime.ReadMemStats(&before)
		effects := h.m.Step(h.clock(), ev)
		runtime.ReadMemStats(&after)
		c := &costs[h.i]
		c.allocs += float64(after.Mallocs - before.Mallocs)
		for _, f := range effects {
			switch f.(type) {
			case node.Append, node.Journal:
				c.syncs++
			case node.SendFrame, node.SendDatagram:
				c.messages++
			}
		}
		return effects
	}
	do()
	w.metered = nil
	return costs
}

// inParallel makes n requests on the leader, each client waiting for its answer before its next.
func inParallel(t *testing.T, w *World, n, clients int, request func(i int) node.Request) {
	t.Helper()
	asked, done, leader := 0, 0, w.hosts[w.Leader()]
	var next func()
	next = func() {
		if asked++; asked > n {
			return
		}
		w.ask(leader, request(asked), func(c *Call) {
			if f, failed := c.Replies[len(c.Replies)-1].(*core.Fault); failed {
				t.Errorf("%T: %v", c.Body, f)
			}
			done++
			next()
		})
	}
	for range clients {
		next()
	}
	until(t, w, time.Minute, func() bool { return done == n })
}

// runAndFollow runs a task, or an array of the given size, and reads its output as hb run does.
func runAndFollow(t *testing.T, w *World, array int) {
	t.Helper()
	id := w.mintTask()
	w.Ask(w.Leader(), tasks.Submit{Task: id, Spec: &wire.Spec{Name: "short", Argv: []string{Work, "3ms"}, Array: uint32(array)}}).all(t, w)
	inParallel(t, w, max(array, 1), 32, func(i int) node.Request {
		return tasks.FollowOutput{Task: ledger.ElementID(id, uint32(min(i, array))), Follow: true}
	})
}

// The limits are about a fifth above the counts that -v prints, and more for small counts, which
// depend on the seed. They include idle traffic.
func TestCostOfCommitsAndTasks(t *testing.T) {
	note := func(i int) node.Request { return node.AppendNote{Text: fmt.Appendf(nil, "%256d", i)} }
	for _, tt := range []struct {
		name   string
		n      int
		do     func(t *testing.T, w *World, n int)
		limits map[string]cost // for one of n, by role
	}{
		{"commit", 300, func(t *testing.T, w *World, n int) { inParallel(t, w, n, 1, note) },
			map[string]cost{"leader": {185, 1.2, 2.5}, "voter": {100, 1.2, 1.25}, "member": {22, 0.02, 0.04}}},
		{"commit of 64 clients", 1000, func(t *testing.T, w *World, n int) { inParallel(t, w, n, 64, note) },
			map[string]cost{"leader": {40, 0.04, 0.1}, "voter": {23, 0.04, 0.06}, "member": {21, 0.01, 0.02}}},
		{"task", 100, func(t *testing.T, w *World, n int) {
			for range n {
				runAndFollow(t, w, 0)
			}
		}, map[string]cost{"leader": {580, 2.5, 12}, "voter": {330, 2.5, 5.2}, "member": {150, 0.2, 2.5}}}, // members may get all of the tasks
		{"task of a batch", 1000, runAndFollow,
			map[string]cost{"leader": {130, 0.15, 2.4}, "voter": {72, 0.15, 0.48}, "member": {60, 0.02, 0.3}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := startCluster(t, 1, 5)
			stopFollowing(t, w)
			costs := measureCost(w, func() {
				tt.do(t, w, tt.n)
				last := w.Node(w.Leader()).Part().Applied
				for i := range w.hosts {
					until(t, w, 10*time.Second, func() bool { return w.Node(i).Part().Applied >= last })
				}
			})
			means := map[string]cost{}
			for i, c := range costs {
				role, n := "member", float64(2*tt.n)
				if i == w.Leader() {
					role, n = "leader", float64(tt.n)
				} else if votes(w, i) {
					role = "voter"
				}
				m := means[role]
				means[role] = cost{m.allocs + c.allocs/n, m.syncs + c.syncs/n, m.messages + c.messages/n}
			}
			for _, role := range sortedKeys(means) {
				got, limit := means[role], tt.limits[role]
				t.Logf("%s: %.0f allocations, %.2f syncs, %.2f messages", role, got.allocs, got.syncs, got.messages)
				if got.syncs > limit.syncs || got.messages > limit.messages {
					t.Errorf("%s: %+v, want at most %+v", role, got, limit)
				}
			}
			t.Run("allocations", func(t *testing.T) {
				if testing.Short() { // scripts/test then disables inlining, which adds allocations
					t.Skip("SKIPPED by -short: the number of allocations is NOT tested in this run")
				}
				for role, got := range means {
					if limit := tt.limits[role].allocs; got.allocs > limit {
						t.Errorf("%s: %.0f allocations, want at most %.0f", role, got.allocs, limit)
					}
				}
			})
		})
	}
}

// stopFollowing ends the referee's requests, for which all members follow the log closely.
func stopFollowing(t *testing.T, w *World) {
	t.Helper()
	pass(t, w, 5*time.Second)
	for _, h := range w.hosts {
		for _, id := range sortedKeys(h.calls) {
			w.leave(h.calls[id])
		}
	}
	pass(t, w, 11*time.Second) // until their open pulls have ended
}

// trickle commits two entries a second. It returns how often the members that do not vote
// sync in a second, and how long an entry takes at most to reach one.
func trickle(t *testing.T, w *World) (syncs float64, lag time.Duration) {
	const seconds, step = 15, 100 * time.Millisecond
	w.metered = func(h *host, ev node.Event) []node.Effect {
		if _, is := ev.(node.Synced); is && !votes(w, h.i) {
			syncs += 1.0 / seconds / float64(len(w.hosts)-3)
		}
		return h.m.Step(h.clock(), ev)
	}
	committed := map[uint64]time.Duration{}
	for k := range int(seconds * time.Second / step) {
		if k%5 == 0 {
			w.Ask(w.Leader(), node.AppendNote{Text: fmt.Append(nil, w.now)}).all(t, w)
			committed[w.Node(w.Leader()).Part().Applied] = w.now
		}
		pass(t, w, step)
		for i := range w.hosts {
			if at, behind := committed[w.Node(i).Part().Applied+1]; behind {
				lag = max(lag, w.now-at)
			}
		}
	}
	w.metered = nil
	return syncs, lag
}

// With heartbeats alone, a member syncs 0.7 times a second and lags by up to 4 seconds.
func TestLargeClusterPullsInRounds(t *testing.T) {
	skipIfShort(t)
	w := startCluster(t, 1, notice.MinMembers)
	stopFollowing(t, w)
	if syncs, lag := trickle(t, w); syncs > 0.45 || lag > 3100*time.Millisecond {
		t.Errorf("a member syncs %.2f times a second and lags by up to %v, want 0.45 and 3.1s", syncs, lag)
	}
	for i := range w.hosts {
		w.Lose(i, 0.03)
	}
	if _, lag := trickle(t, w); lag > 7*time.Second {
		t.Errorf("when notices are lost, a member lags by up to %v, want two rounds at most", lag)
	}
}

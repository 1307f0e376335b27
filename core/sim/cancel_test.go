package sim

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

func TestAMemberThatHungDoesNotStartACancelledTask(t *testing.T) {
	for _, once := range []bool{true, false} {
		w := startCluster(t, 871, 3)
		leader := w.Leader()
		hung := (leader + 1) % 3
		w.Pause(hung, 30*time.Second)
		id := w.mintTask()
		answer[tasks.Submitted](t, w, w.Ask(leader, tasks.Submit{Task: id, Spec: &wire.Spec{Name: Work, Argv: []string{Work, "60s"}, On: w.hosts[hung].name, Once: once}}))
		pass(t, w, 100*time.Millisecond)
		if ledger.OpenAttempt(w.Task(id)) == nil {
			t.Fatal("the task was not granted")
		}
		w.Partition([]int{hung}, []int{leader, (leader + 2) % 3})
		w.Ask(leader, tasks.Cancel{Task: id})
		ends(t, w, 25*time.Second, ledger.Cancelled, id)
		for range 400 {
			pass(t, w, 100*time.Millisecond)
			if len(w.hosts[hung].children.byFence) > 0 {
				t.Fatalf("once=%t: the cancelled task runs", once)
			}
		}
	}
}

// cancelLimit is how long a cancellation may take behind a queue of grants.
const cancelLimit = 5 * time.Second

// A grantQueue is a cluster whose leader needs half a minute to send the grants of one array.
type grantQueue struct {
	w      *World
	leader int
	array  core.TaskID
}

// startGrantQueue submits an array with a spec of the given size, and lets its grants queue for a second.
func startGrantQueue(t *testing.T, seed uint64, pool string, size int) grantQueue {
	const bytesPerSecond = 64_000
	elements := 30 * bytesPerSecond / size
	w := New(Options{Seed: seed, Nodes: 7, Voters: 3, Workers: 2, Sealed: true, Slots: elements, Trace: simtest.Trace()})
	t.Cleanup(w.Close)
	w.Start(len(w.hosts))
	w.insist(0, status.Await{Conditions: []node.Condition{{Kind: "members", N: 5}, {Kind: "voters", N: 3}, {Kind: "workers", N: 2}}})
	pass(t, w, 3*time.Second)
	q := grantQueue{w: w, leader: w.Leader(), array: w.mintTask()}
	w.network.thin = &thinLink{host: w.hosts[q.leader], bytesPerSecond: bytesPerSecond}
	w.insist(q.leader, tasks.Submit{Task: q.array, Spec: &wire.Spec{
		Name: "job", Argv: []string{Work, "60s"}, Env: []string{"X=" + strings.Repeat("x", size)}, Array: uint32(elements), Pool: pool,
	}})
	until(t, w, time.Minute, func() bool { return q.lastGranted() != nil })
	pass(t, w, time.Second)
	return q
}

// follower returns a member that does not lead, and votes or does not.
func (q grantQueue) follower(votes bool) int {
	for host := range q.w.members() {
		if host != q.leader && q.w.votes(host) == votes {
			return host
		}
	}
	panic("no such member")
}

// lastGranted returns the element whose grant is the last in the queue to another machine.
func (q grantQueue) lastGranted() (last *wire.Task) {
	highest := uint64(0)
	for _, task := range q.w.referee.ledger.OpenGrants() {
		open := ledger.OpenAttempt(task)
		if q.w.hostOfNode(open.Node) != q.leader && open.Fence > highest {
			last = task
			highest = open.Fence
		}
	}
	return last
}

// cancel cancels a task on a host. The first try must succeed in time, and the task must end soon afterwards.
func (q grantQueue) cancel(t *testing.T, host int, id core.TaskID) {
	t.Helper()
	call := q.w.Ask(host, tasks.Cancel{Task: id})
	until(t, q.w, cancelLimit, func() bool { return call.Done })
	answer[*wire.Task](t, q.w, call)
	until(t, q.w, cancelLimit, func() bool { return q.w.Task(id).GetStatus() == ledger.Cancelled })
}

// wantEmpty fails unless the queue is free for a new task.
func (q grantQueue) wantEmpty(t *testing.T) {
	t.Helper()
	next := q.w.mintTask()
	spec := &wire.Spec{Name: "next", Argv: []string{Work, "20ms"}, Pool: q.w.Task(q.array).Spec.Pool}
	if spec.Pool == "" {
		spec.On = q.w.hosts[q.follower(true)].name
	}
	q.w.insist(q.leader, tasks.Submit{Task: next, Spec: spec})
	ends(t, q.w, 5*time.Second, ledger.Succeeded, next)
}

func TestACancellationPassesAQueueOfGrants(t *testing.T) {
	for _, c := range []struct {
		name  string
		pool  string
		size  int
		on    string // leader, voter or learner
		entry int    // the size of an entry that is proposed just before
	}{
		{name: "on the leader", size: 14_000, on: "leader"},
		{name: "on a voter", size: 14_000, on: "voter"},
		{name: "on a learner", size: 14_000, on: "learner"},
		{name: "behind a large entry", size: 14_000, on: "voter", entry: 14_000},
		{name: "of the largest specs", size: 60_000, on: "voter"},
		{name: "on workers", pool: honestPool, size: 14_000, on: "learner"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simtest.Each(t, simtest.Counts{Short: 1, Full: 3, First: 1}, func(t *testing.T, seed uint64) {
				q := startGrantQueue(t, seed, c.pool, c.size)
				w := q.w
				host := q.leader
				if c.on != "leader" {
					host = q.follower(c.on == "voter")
				}
				if c.entry > 0 {
					w.Ask(q.leader, node.AppendNote{Text: make([]byte, c.entry)})
				}
				late := w.now + cancelLimit
				w.referee.onStart = func(k *child) {
					if k.Spec.Name == "job" && w.now > late {
						t.Errorf("a cancelled task starts at %v, want none after %v", w.now, late)
					}
				}
				q.cancel(t, host, q.array)
				q.wantEmpty(t)
				pass(t, w, 30*time.Second)
			})
		})
	}
}

func TestTheCancellationOfOneElementLeavesTheOthersInTheQueue(t *testing.T) {
	for _, pool := range []string{"", honestPool} {
		t.Run("pool="+pool, func(t *testing.T) {
			simtest.Each(t, simtest.Counts{Short: 1, Full: 3, First: 1}, func(t *testing.T, seed uint64) {
				q := startGrantQueue(t, seed, pool, 14_000)
				w := q.w
				last := q.lastGranted()
				q.cancel(t, q.follower(true), core.TaskID(last.Id))
				w.referee.onOutcome = func(o *ledger.Outcome) {
					if r := o.Command.GetRequeue(); r != nil && !bytes.Equal(r.Task, last.Id) {
						t.Errorf("another element is taken back: %s", r.Reason)
					}
				}
				others := int(w.Task(q.array).Spec.Array) - 1
				until(t, w, time.Minute, func() bool { return len(w.referee.runs.runs) == others })
				q.wantEmpty(t) // of the grants' repeats, too
				until(t, w, 2*time.Minute, func() bool { return w.Task(q.array).GetFinal() != 0 })
				if got, want := len(w.referee.runs.runs), others+1; got != want {
					t.Errorf("%d tasks have started, want %d", got, want)
				}
			})
		})
	}
}

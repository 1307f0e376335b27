package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/locks/hold"
	"hb/core/node"
	"hb/core/node/locks"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// huntClients are the users of a cluster during a hunt. Unlike a crowd they cancel and drain nothing,
// so only a fault can explain the end of a task or of a lease.
type huntClients struct {
	w       *World
	luck    *rand.Rand
	oracle  *oracle
	lockers *lockers
	closed  bool // nothing new is begun

	tasks      []huntTask // acknowledged
	readers    int        // that have not finished
	lastReader int        // the host of the latest
}

// A huntTask is a task whose output is known.
type huntTask struct {
	id        core.TaskID
	output    []string // the pieces that each attempt prints
	submitted moment
}

// startHuntClients starts a schedule, a service with a standby for each member, and the clients.
func startHuntClients(w *World, o *oracle) *huntClients {
	c := &huntClients{w: w, luck: w.chance("clients"), oracle: o, lockers: newLockers(w)}
	c.lockers.onLoss = o.judgeExpiry
	w.insist(0, tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: &wire.Schedule{
		Name: "tick", Cron: "@every 10s", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpAll,
		Spec: &wire.Spec{Name: "tick", Argv: []string{Work, "2s"}},
	}}}}})
	doublings := oneOf(c.luck, [][]int{{0}, {0, 0, 1, 2}})
	for host := range w.members() {
		lease := leasePerFault << oneOf(c.luck, doublings)
		ask := locks.Hold{Name: fmt.Sprint("service-", host+1), Wait: true, Lease: lease}
		c.serve(host, ask)
		w.after(time.Second, func() { c.serve((host+1)%w.members(), ask) })
	}
	// An idle cluster notices faults in other ways than a busy one.
	c.act(oneOf(c.luck, []time.Duration{300 * time.Millisecond, time.Second, 5 * time.Second}))
	return c
}

// serve runs a service on a host, and again whenever its hb lock has ended.
func (c *huntClients) serve(host int, ask locks.Hold) {
	o := hold.Options{Command: "service", Lease: ask.Lease, Wait: true, Service: true}
	c.lockers.newHolder(host, ask, o, func() { c.w.after(time.Second, func() { c.serve(host, ask) }) })
}

// act sends requests to random members until the clients are closed. The mean time between two is pause.
func (c *huntClients) act(pause time.Duration) {
	if c.closed {
		return
	}
	w := c.w
	w.after(c.lockers.about(pause), func() { c.act(pause) })
	c.request(c.luck.IntN(w.members()))
}

// burst gives a member many open requests at once, including reads of the latest tasks' output.
func (c *huntClients) burst(host int) {
	const requests, reads = 2, 8
	for range requests {
		c.request(host)
	}
	for _, task := range c.tasks[max(0, len(c.tasks)-reads):] {
		c.readers++
		c.read(host, task)
	}
}

// request makes one random request to a member. The referee judges the answer.
func (c *huntClients) request(host int) {
	w := c.w
	switch dice := c.luck.IntN(8); {
	case dice == 0:
		w.Ask(host, status.GetLeader{})
	case dice == 1:
		w.Ask(host, node.AppendNote{Text: fmt.Append(nil, "at ", w.now)})
	case dice == 2:
		c.lockers.newHolder(host, locks.Hold{Name: "job"}, hold.Options{Command: "job"}, func() {})
	case dice == 3 && len(c.tasks) > 0:
		w.Ask(host, tasks.Get{Task: c.tasks[len(c.tasks)-1].id})
	default:
		c.submit(host)
	}
}

// submit runs a task that prints its own ID, and has its output read.
func (c *huntClients) submit(host int) {
	w := c.w
	id := w.mintTask()
	text := strings.Repeat(id.String(), oneOf(c.luck, []int{1, 200})) // a long one takes a side stream
	runs := min(c.lockers.about(5*time.Second), 20*time.Second)
	spec := &wire.Spec{Name: "job", Argv: []string{Work, runs.String(), "out=" + text, "err=" + id.String()}}
	switch c.luck.IntN(5) {
	case 0:
		spec.Once = true
	case 1:
		spec.Exclusive = fmt.Sprint("key-", c.luck.IntN(4))
	}
	if w.options.Workers > 0 && c.luck.IntN(3) == 0 {
		spec.Pool = honestPool
	}
	w.ask(w.hosts[host], tasks.Submit{Task: id, Spec: spec}, func(call *Call) {
		if _, ok := call.Answer().(tasks.Submitted); ok {
			task := huntTask{id, []string{text, id.String()}, call.asked}
			c.tasks = append(c.tasks, task)
			c.readers++
			c.read(c.luck.IntN(w.members()), task)
		}
	})
}

// read follows a task's output, and begins again after an error, as hb logs does when its node
// restarts. Only a fault may keep a piece from the reader, who must then be told.
func (c *huntClients) read(host int, task huntTask) {
	const invariant = "a reader gets its own task's output"
	w := c.w
	id := task.id
	want := task.output
	c.lastReader = host
	got := map[uint32][]string{} // by attempt
	cut := map[uint32]bool{}
	call := w.ask(w.hosts[host], tasks.FollowOutput{Task: id, Follow: true}, func(call *Call) {
		t, ended := call.Answer().(*wire.Task)
		if !ended {
			w.after(c.lockers.about(300*time.Millisecond), func() { c.read(host, task) })
			return
		}
		c.readers--
		faults := c.oracle.faults.since(task.submitted - recoveryTime)
		last := lastAttempt(t)
		n := last.GetN()
		// A power cut can take a spool. Package control notices that, by the count in the record.
		lostSpool := func(b blow) bool { return b.kind == blowPower && b.host == w.hostOfNode(last.GetNode()) }
		told := cut[n] || t.Status != ledger.Succeeded || slices.ContainsFunc(faults, lostSpool)
		if (len(faults) == 0 || !told) && !slices.Equal(got[n], want) {
			w.fail(invariant, "n%d has got only %.30q of task %s", host+1, got[n], id)
		}
	})
	call.each = func(body any) {
		if notice, is := body.(tasks.CutOutput); is {
			cut[notice.Attempt] = true
		}
		out, is := body.(tasks.Output)
		if !is || len(out.Data) == 0 {
			return
		}
		pieces := append(got[out.Attempt], string(out.Data))
		got[out.Attempt] = pieces
		if len(pieces) > len(want) || !slices.Equal(pieces, want[:len(pieces)]) {
			w.fail(invariant, "n%d gets %.30q for task %s", host+1, pieces, id)
		}
	}
}

// unfinished describes some work that has not ended, or returns "".
func (c *huntClients) unfinished() string {
	for _, task := range c.tasks {
		if t := c.w.Task(task.id); !ledger.IsFinal(t.GetStatus()) {
			return fmt.Sprintf("task %s is %q: %s", task.id, t.GetStatus(), t.GetReason())
		}
	}
	if c.readers > 0 {
		return fmt.Sprintf("%d readers of output hang", c.readers)
	}
	return ""
}

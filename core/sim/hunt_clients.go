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

// huntClients are the users of a cluster during a hunt. Unlike a crowd they have no mishaps of their own,
// so only a fault or a command in the log can explain the end of a task or of a lease.
type huntClients struct {
	w       *World
	luck    *rand.Rand
	oracle  *oracle
	lockers *lockers
	closed  bool // nothing new is begun

	requests   []func(host int)   // the kinds that this hunt makes
	options    []func(*wire.Spec) // of which each task gets some
	maxOptions int
	taskTime   time.Duration // the mean

	jobs       *huntJobs
	register   *register
	services   []huntService
	leaderRuns bool                 // each member has hb leader run
	viaBroken  moment               // until when a connection of --via is broken
	views      []status.MembersView // the latest, by host
	running    []*child             // the processes that may be alive
	calls      []*Call              // the reads and writes that may be open
	refused    []core.TaskID        // of which nothing was written
	drainedAt  map[int]uint64       // the index of the last drain, by host
	emptiedAt  map[int]uint64       // the end of the log when the last finished drain began, by host
	tasks      []huntTask           // acknowledged
	readers    int                  // that have not finished
	lastReader int                  // the host of the latest
}

// A huntTask is a task whose output is known.
type huntTask struct {
	id        core.TaskID
	output    []string // the pieces that each attempt prints
	submitted moment
}

// startHuntClients starts the schedules, the services, and the clients.
// Like the faults, the requests are a random subset of all kinds.
func startHuntClients(w *World, o *oracle) *huntClients {
	c := &huntClients{w: w, luck: w.chance("clients"), oracle: o, lockers: newLockers(w)}
	c.lockers.promptVia = true
	c.lockers.onLoss = o.judgeExpiry
	c.register = &register{w: w, writes: map[string]*registerWrite{}}
	c.drainedAt = map[int]uint64{}
	c.emptiedAt = map[int]uint64{}
	c.jobs = startJobs(w, c.luck)
	requests := []func(int){
		c.submit, c.submit, c.submit, c.submitEndless, c.submitEndless, c.submitFailing, c.submitBatch,
		c.setValue, c.setValue, c.getValue, c.query, c.note, c.lock, c.exec, c.roll, c.drain,
	}
	c.requests = append(someOf(c.luck, requests, 1+c.luck.IntN(7)), c.submit)
	c.options = someOf(c.luck, []func(*wire.Spec){
		func(*wire.Spec) {},
		func(s *wire.Spec) { s.Once = true },
		func(s *wire.Spec) { s.Exclusive = fmt.Sprint("key-", c.luck.IntN(4)) },
		func(s *wire.Spec) { s.AtMost = []*wire.Amount{{Name: "licence", Amount: 2}} },
		func(s *wire.Spec) { s.On = w.hosts[c.anyMember()].name },
		func(s *wire.Spec) {
			s.Need = []*wire.Amount{{Name: wire.Memory, Amount: (1 + c.luck.Uint64N(4)) << 20}}
		},
	}, 1+c.luck.IntN(4))
	c.maxOptions = oneOf(c.luck, []int{1, len(c.options)})
	c.taskTime = oneOf(c.luck, []time.Duration{time.Second, 4 * time.Second, 12 * time.Second})
	c.startServices()
	c.views = make([]status.MembersView, w.members())
	for host := range c.views {
		c.watchMembers(host)
	}
	// An idle cluster notices faults in other ways than a busy one.
	c.act(oneOf(c.luck, []time.Duration{300 * time.Millisecond, time.Second, 5 * time.Second}))
	return c
}

// act sends requests to random members until the clients are closed. The mean time between two is pause.
func (c *huntClients) act(pause time.Duration) {
	if c.closed {
		return
	}
	w := c.w
	w.after(c.lockers.about(pause), func() { c.act(pause) })
	c.request(c.anyMember())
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

func (c *huntClients) anyMember() int { return c.luck.IntN(c.w.members()) }

// request makes one random request to a member.
func (c *huntClients) request(host int) {
	if !c.isOverloaded() {
		oneOf(c.luck, c.requests)(host)
	}
}

// isOverloaded reports whether a thin link holds messages up for so long that writes time out. The users
// then pause, since no cluster could keep up with them.
func (c *huntClients) isOverloaded() bool {
	return c.w.network.thin.hasDelayed(c.w.now-time.Second, longestWrite/2)
}

// requestEach makes a request of each kind to a member.
func (c *huntClients) requestEach(host int) {
	if c.isOverloaded() {
		return
	}
	for _, request := range c.requests {
		request(host)
	}
}

// ask makes a read or a write, which a healthy member must serve.
func (c *huntClients) ask(host int, q node.Request, then func(*Call)) {
	call := c.w.ask(c.w.hosts[host], q, func(call *Call) {
		c.oracle.judgeAnswer(call)
		then(call)
	})
	c.calls = append(c.calls, call)
}

// query asks for the leader and for the latest task. The referee judges the answers.
func (c *huntClients) query(host int) {
	c.ask(host, status.GetLeader{}, func(*Call) {})
	if len(c.tasks) > 0 {
		c.ask(host, tasks.Get{Task: c.tasks[len(c.tasks)-1].id}, func(*Call) {})
	}
}

func (c *huntClients) note(host int) {
	c.ask(host, node.AppendNote{Text: fmt.Append(nil, "at ", c.w.now)}, func(*Call) {})
}

func (c *huntClients) lock(host int) {
	c.lockers.newHolder(host, locks.Hold{Name: "job"}, hold.Options{Command: "job"}, func() {})
}

// hasOpen reports whether at least n open tasks match. Clients then wait, so that no backlog outlasts the hunt.
func (c *huntClients) hasOpen(matches func(*wire.Spec) bool, n int) bool {
	for _, t := range c.w.referee.ledger.OpenTasks() {
		if len(t.Parent) == 0 && matches(t.Spec) {
			n--
		}
	}
	return n <= 0
}

// submitSpec submits a task, and calls then if it is acknowledged.
func (c *huntClients) submitSpec(host int, id core.TaskID, spec *wire.Spec, then func(*Call)) {
	c.ask(host, tasks.Submit{Task: id, Spec: spec, Admin: spec.Admin}, func(call *Call) {
		if saysNothingWritten(call.Fault()) {
			c.refused = append(c.refused, id)
		}
		if _, ok := call.Answer().(tasks.Submitted); ok {
			then(call)
		}
	})
}

// submit runs a task with a short output, or with one that takes a side stream.
func (c *huntClients) submit(host int) { c.submitPrinting(host, oneOf(c.luck, []int{1, 200})) }

// submitPrinting runs a task that prints its own ID so many times, and has its output read.
func (c *huntClients) submitPrinting(host, times int) {
	w := c.w
	id := w.mintTask()
	text := strings.Repeat(id.String(), times)
	runs := min(c.lockers.about(c.taskTime), 3*c.taskTime)
	spec := &wire.Spec{Name: "job", Argv: []string{Work, runs.String(), "out=" + text, "err=" + id.String()}}
	c.addOptions(spec)
	machines := w.members()
	if w.options.Workers > 0 && spec.On == "" && c.luck.IntN(3) == 0 {
		spec.Pool = honestPool
		machines = w.options.Workers
	}
	if c.wouldPileUp(spec, machines) {
		return
	}
	c.submitSpec(host, id, spec, func(call *Call) {
		task := huntTask{id, []string{text, id.String()}, call.asked}
		c.tasks = append(c.tasks, task)
		c.readers++
		c.read(c.anyMember(), task)
	})
}

// addOptions gives a task one or more of the hunt's options.
func (c *huntClients) addOptions(spec *wire.Spec) {
	for _, add := range someOf(c.luck, c.options, 1+c.luck.IntN(c.maxOptions)) {
		add(spec)
	}
}

// wouldPileUp reports whether enough open tasks compete for something that a task for so many machines needs.
func (c *huntClients) wouldPileUp(spec *wire.Spec, machines int) bool {
	slots := c.w.options.Slots
	switch {
	case spec.Exclusive != "" && c.hasOpen(func(s *wire.Spec) bool { return s.Exclusive == spec.Exclusive }, 2):
	case spec.AtMost != nil && c.hasOpen(func(s *wire.Spec) bool { return s.AtMost != nil }, 4):
	case spec.On != "" && c.hasOpen(func(s *wire.Spec) bool { return s.On == spec.On }, slots):
	case spec.On != "" && spec.Need != nil && c.hasOpen(func(s *wire.Spec) bool { return s.On == spec.On && s.Need != nil }, 2):
	case spec.Need != nil && c.hasOpen(func(s *wire.Spec) bool { return s.Pool == spec.Pool && s.Need != nil }, 2*machines):
	default:
		return c.hasOpen(func(s *wire.Spec) bool { return s.Pool == spec.Pool && s.Need == nil }, machines*slots)
	}
	return true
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
		undisturbed := len(faults) == 0 && c.oracle.conditions.areIdeal()
		if (undisturbed || !told) && !slices.Equal(got[n], want) {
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
	for _, t := range c.w.referee.ledger.OpenTasks() {
		isRecentRun := t.Schedule != "" && epoch+c.w.now-time.Duration(t.SubmittedNanos) < jobPeriod
		if !isRecentRun {
			return fmt.Sprintf("%s %s is %q: %s", t.Spec.Name, core.TaskID(t.Id), t.Status, t.Reason)
		}
	}
	if c.readers > 0 {
		return fmt.Sprintf("%d readers of output hang", c.readers)
	}
	return c.jobs.wrongAlert()
}

// checkAnswers compares what the clients were told with the complete log.
func (c *huntClients) checkAnswers() {
	c.register.checkAnswers()
	for _, task := range c.tasks {
		if c.w.Task(task.id) == nil {
			c.w.fail("no acknowledged task is lost", "task %s is not in the log", task.id)
		}
	}
	for _, id := range c.refused {
		if c.w.Task(id) != nil {
			c.w.fail("a refused change is never made", "task %s is in the log", id)
		}
	}
}

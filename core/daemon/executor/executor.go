package executor

import (
	"time"

	"hb/core"
	"hb/core/daemon/policy"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/node"
	"hb/core/tasks/runnerlink"
	"hb/core/tasks/synced"
	"hb/core/wire"
)

// Options configures an Executor.
type Options struct {
	Runner         runnerlink.Options
	Policy         policy.Policy
	Name           string // of the node
	ID             core.NodeID
	JournalDamaged bool // the journal may have forgotten attempts
	Noop           bool // attempts succeed without running, for benchmarks
	Worker         bool // this machine is a worker
	Files          *taskfiles.Manager
	OpenSecret     func(key string) ([]byte, *core.Fault) // called on the loop's goroutine
	MemoryLeft     func() uint64                          // in bytes; if it is nil, no task waits for memory
	// MakeRoom evicts old results from the disk that holds dir, or from each disk if dir is empty.
	MakeRoom func(dir string, bytes, inodes int64) error
}

// Executor passes the node's orders to the runner process, and its answers back.
type Executor struct {
	env     service.Env
	noop    *noopRunner // nil unless Options.Noop
	runner  runnerlink.Options
	policy  policy.Policy
	name    string
	id      core.NodeID
	files   *attemptFiles
	secrets secrets
	fitness fitness
	live    attempts
	printed chan struct{} // signaled when an attempt with output has ended

	memory *memoryGauge
	marker *synced.Marker

	// journalDamaged says that the journal may have forgotten attempts.
	journalDamaged bool

	session  *session // the current one
	sessions *service.Mailbox[*session]
	stop     chan bool     // receives the argument of Stop
	done     chan struct{} // closed when supervise has returned
}

// New returns an Executor. The caller must call Start before the loop, and Stop after it.
func New(env service.Env, o Options) *Executor {
	dir := o.Runner.DataDir
	e := &Executor{
		env: env, runner: o.Runner, policy: o.Policy, name: o.Name, id: o.ID, journalDamaged: o.JournalDamaged,
		files:   &attemptFiles{Manager: o.Files, env: env, dataDir: dir, makeRoom: o.MakeRoom},
		secrets: secrets{open: o.OpenSecret, data: dir, dirs: map[core.Fence]string{}},
		fitness: fitness{dir: dir, log: env.Log, worker: o.Worker, urgent: make(chan struct{}, 1)}, live: attempts{pids: map[core.Fence]int{}},
		sessions: service.NewMailbox[*session](), stop: make(chan bool, 1), done: make(chan struct{}), printed: make(chan struct{}, 1),
	}
	e.memory = newMemoryGauge(o.MemoryLeft, e.memoryOfAttempt)
	e.marker = e.newMarker()
	o.Files.Marker = e.marker
	if o.Noop {
		e.noop = &noopRunner{service.NewMailbox[node.Event]()}
	}
	return e
}

// Start starts the Executor's goroutines.
func (e *Executor) Start() {
	if e.noop != nil {
		e.env.Go(func() { e.noop.run(e.env.Tell) })
	} else {
		go e.supervise()
	}
}

// SetPolicy replaces the policy for later attempts.
func (e *Executor) SetPolicy(p policy.Policy) { e.policy = p }

// SetID sets the node ID that later attempts see.
func (e *Executor) SetID(id core.NodeID) { e.id = id }

// Printed returns a channel that signals when an attempt with output has ended.
func (e *Executor) Printed() <-chan struct{} { return e.printed }

// Order carries out an order for the runner process.
func (e *Executor) Order(order node.RunnerOrder) {
	if e.noop != nil {
		e.noop.order(order)
		return
	}
	switch o := order.Body.(type) {
	case *wire.ToRunner_Adopt:
		e.adopt(o)
		e.measureMemory(new(wire.MemoryQuery)) // tells the node that it can ask
	case *wire.ToRunner_Measure:
		e.measureMemory(o.Measure)
	case *wire.ToRunner_Read:
		if !e.session.read(o) {
			e.env.Go(func() { e.env.Tell(noOutput(o.Read.Ticket)) })
		}
	case *wire.ToRunner_Recall:
		if !e.session.recall(o.Recall) {
			e.session.send(o)
			return
		}
		e.env.Go(func() { e.env.Tell(node.RunnerAnswer{Body: &wire.FromRunner_Unbegun{Unbegun: o.Recall}}) })
	case *wire.ToRunner_Drop:
		fence := core.Fence(o.Drop)
		e.drop(fence, 0)
		current := e.session
		e.files.cancel(fence, func() { current.send(o) })
	case *wire.ToRunner_Release:
		e.drop(core.Fence(o.Release), 0) // its files were lost, and it never began
		e.files.leave(core.Fence(o.Release))
		e.session.send(o)
	default:
		e.session.send(o)
	}
}

// FetchFiles begins to fetch and unpack an attempt's files.
func (e *Executor) FetchFiles(order node.FetchFiles) {
	g := order.Grant
	if e.files.PrepareCached(core.Fence(g.Fence), g.Spec) {
		e.env.Go(func() { e.env.Tell(node.FilesFetched{Fence: core.Fence(g.Fence)}) })
		return
	}
	e.live.set(core.Fence(g.Fence), 0)
	as, _ := e.policy.Apply(core.TaskID(g.Task), &wire.RunnerExec{}, wire.PlainSpec(g.Spec)) // if it may not run here, exec says so
	e.files.fetch(order, as)
}

// adopt names the attempts that the runner process is to keep. It begins a new session, unless the
// current one is still open, as on a worker whose cluster was restored.
func (e *Executor) adopt(o *wire.ToRunner_Adopt) {
	o.Adopt.Node = uint64(e.id)
	isFirst := e.session == nil
	if e.session != nil && !e.session.isClosed() {
		e.session.send(o)
	} else {
		e.session = &session{
			reads: map[uint64]bool{}, waiting: []*wire.ToRunner{{Body: o}}, adopted: len(o.Adopt.Attempts), needed: make(chan struct{}),
		}
		e.sessions.Put(e.session)
	}
	e.secrets.adopt(o.Adopt.Attempts)
	left := make([]core.Fence, len(o.Adopt.Attempts))
	for i, s := range o.Adopt.Attempts {
		left[i] = core.Fence(s.GetFence())
	}
	e.live.reset(left)
	if isFirst {
		go e.marker.Run(e.env.Context.Done(), left) // not awaited, because the disk may hang
	}
}

// noOutput answers a Read that the runner process does not.
func noOutput(ticket uint64) node.Event {
	return node.RunnerAnswer{Body: &wire.FromRunner_Output{Output: &wire.RunnerOutput{Ticket: ticket}}}
}

// Observe tracks attempts. The loop calls it with each event, before the node sees it.
func (e *Executor) Observe(ev node.Event) {
	a, is := ev.(node.RunnerAnswer)
	if !is {
		return
	}
	switch a := a.Body.(type) {
	case *wire.FromRunner_Started:
		e.live.set(core.Fence(a.Started.Fence), int(a.Started.Pid))
	case *wire.FromRunner_Unbegun:
		e.drop(core.Fence(a.Unbegun), 0)
	case *wire.FromRunner_Gone:
		e.marker.Add(core.Fence(a.Gone))
		e.drop(core.Fence(a.Gone), 0)
		e.files.leave(core.Fence(a.Gone))
	case *wire.FromRunner_Ended:
		e.marker.Add(core.Fence(a.Ended.Fence))
		e.drop(core.Fence(a.Ended.Fence), time.Duration(a.Ended.Result.GetCpuNanos()))
		e.files.ended(core.Fence(a.Ended.Fence))
		if r := a.Ended.Result; len(r.GetStdoutTail())+len(r.GetStderrTail()) > 0 {
			select {
			case e.printed <- struct{}{}:
			default:
			}
		}
	}
}

// drop forgets an attempt that has ended, and deletes its secrets.
func (e *Executor) drop(f core.Fence, spent time.Duration) {
	e.live.drop(f, spent)
	e.secrets.remove(f)
}

// Stop disconnects from the runner after the loop has ended. If final is set, the runner and its
// tasks end too, because no node would report their results. Commands of hb exec go on.
func (e *Executor) Stop(final bool) {
	if e.noop != nil {
		e.noop.answers.Close()
		return
	}
	e.stop <- final
	<-e.done
	if final {
		e.secrets.removeAll()
	}
}

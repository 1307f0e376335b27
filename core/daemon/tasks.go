package daemon

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/tasks/runnerd"
	"hb/core/tasks/supervise"
	"hb/core/wire"
)

const (
	// runnerAgain is the pause after a runner process could not be had.
	runnerAgain = time.Second
	// farewellToRunner is how long its end may take.
	farewellToRunner = 10 * time.Second
)

// An executor holds this node's attempts, as far as the runner process knows them. Only
// the loop calls the methods that are named after effects; none waits.
type executor struct {
	runner  runnerd.Options
	may     definitions
	name    string
	id      core.NodeID
	files   *files
	secrets secrets
	fit     fitness
	live    attempts
	printed chan struct{} // signaled when an attempt with output has ended
	spawn   func(func())
	tell    func(node.Event) bool
	log     func(warn bool, text string)
	quit    <-chan struct{}

	// doubtful says that the journal may have forgotten attempts.
	doubtful bool

	session  *session // to whom the loop speaks
	sessions *mailbox[*session]
	goodbye  chan bool     // the node has ended; true: for good
	over     chan struct{} // closed when keep has ended
}

// session is what is said to one runner process. Before there is one, what is to
// be said waits; once it is gone, nothing is.
type session struct {
	mu      sync.Mutex
	link    *runnerd.Link
	waiting []*wire.ToRunner
	closed  bool
	reads   map[uint64]bool // tickets without an answer yet
	adopted int             // attempts that it begins with
	needed  chan struct{}   // closed when something is said beside that
}

func (s *session) send(o wire.RunnerOrder) {
	m := &wire.ToRunner{Body: o}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
	case s.link == nil:
		if len(s.waiting) == 1 {
			close(s.needed)
		}
		s.waiting = append(s.waiting, m)
	default:
		s.link.Send(m)
	}
}

// read sends a question; false when nobody will answer it.
func (s *session) read(o *wire.ToRunner_Read) bool {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return false
	}
	s.reads[o.Read.Ticket] = true
	s.mu.Unlock()
	s.send(o)
	return true
}

// recall takes back the order to start an attempt while there is no runner process
// to give it to, and reports whether there was one.
func (s *session) recall(fence uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.waiting, func(m *wire.ToRunner) bool { return m.GetExec().GetFence() == fence })
	if i >= 0 {
		s.waiting[i] = &wire.ToRunner{Body: &wire.ToRunner_Recall{Recall: fence}}
	}
	return i >= 0
}

func (s *session) answered(ticket uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reads, ticket)
}

// open lets what has waited go to a runner process.
func (s *session) open(l *runnerd.Link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.link = l
	for _, m := range s.waiting {
		l.Send(m)
	}
	s.waiting = nil
}

// close says that the runner process is gone, and gives the questions that it
// left without an answer.
func (s *session) close() (unanswered []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for ticket := range s.reads { // each on its own
		unanswered = append(unanswered, ticket)
	}
	s.waiting, s.reads = nil, nil
	return unanswered
}

// keep sees to it that there is a runner process once one is needed, and brings
// what it says, one session after the other, until the node ends.
func (t *executor) keep() {
	defer close(t.over)
	t.fit.dir, t.fit.log = t.runner.DataDir, t.log
	go t.fit.run(t.quit, t.tell) // a disk that hangs may keep it
	for {
		next, ok := t.sessions.take(t.quit)
		if !ok {
			return
		}
		s := next[len(next)-1]
		if !t.awaitNeed(s) {
			return
		}
		link := t.connect()
		if link == nil {
			return
		}
		s.open(link)
		parted := make(chan struct{})
		go t.part(link, parted)
		t.listen(s, link)
		close(parted)
		link.Abort()
		for _, ticket := range s.close() {
			t.tell(noOutput(ticket))
		}
		select {
		case <-t.quit:
			return
		default:
		}
		t.log(true, "the runner process, which runs this node's tasks, has ended; the node starts another")
		t.tell(node.Orphaned{})
	}
}

// awaitNeed waits until a session needs a runner process; false when the node
// ends. Where there has never been one, nothing can be left of it: then it takes
// a first task, for it is as large as the rest of an idle node.
func (t *executor) awaitNeed(s *session) bool {
	if t.doubtful || s.adopted > 0 || runnerd.Been(t.runner.DataDir) {
		return true
	}
	select {
	case <-s.needed:
		return true
	case <-t.quit:
		return false
	}
}

// connect finds the runner process of the data directory, or starts one. Nil:
// the node ends.
func (t *executor) connect() *runnerd.Link {
	said := ""
	for {
		link, err := t.find()
		if err == nil {
			t.fit.absent.Store(nil)
			return link
		}
		if text := err.Error(); text != said {
			said = text
			t.fit.absent.Store(&text)
			t.log(true, "this node can run no tasks for now: "+text)
		}
		select {
		case <-time.After(runnerAgain):
		case <-t.quit:
			return nil
		}
	}
}

// find is one attempt to connect. A runner process of another version gives way to this
// program's own: it ends if it is idle, and otherwise keeps only the attempts that it has.
func (t *executor) find() (*runnerd.Link, error) {
	link, hello, err := runnerd.Dial(t.runner.DataDir, t.runner.Build)
	t.fit.runner.Store(hello.GetPid())
	if err == nil && hello.GetVersion() == runnerd.Version && hello.GetBuild() == t.runner.Build {
		return link, nil
	}
	options := t.runner
	switch {
	case err != nil && !runnerd.Absent(err):
		return nil, fmt.Errorf("the runner process does not answer: %w", err)
	case err == nil && hello.GetAttempts() > 0 && hello.GetVersion() == runnerd.Version:
		defer link.Close() // it is never without a daemon
		options.TakeOver = true
	case err == nil && hello.GetAttempts() > 0:
		link.Close()
		return nil, fmt.Errorf("the runner process %d belongs to another version of hb, which this one does not understand, and still runs %d tasks", hello.GetPid(), hello.GetAttempts())
	case err == nil:
		link.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
		awaitEOF(link)
	}
	if err := runnerd.Start(options); err != nil {
		return nil, fmt.Errorf("the runner process does not start: %w", err)
	}
	if link, hello, err = runnerd.Dial(t.runner.DataDir, t.runner.Build); err != nil {
		return nil, fmt.Errorf("the runner process has just been started and does not answer: %w", err)
	}
	t.fit.runner.Store(hello.GetPid())
	return link, nil
}

// awaitEOF waits until the other side has ended.
func awaitEOF(l *runnerd.Link) {
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		for l.Receive(&wire.FromRunner{}) == nil {
		}
	}()
	select {
	case <-gone:
	case <-time.After(farewellToRunner): // stuck in the kernel; the next start will see to it
	}
	l.Abort()
}

// listen brings what a runner process says, until it is gone.
func (t *executor) listen(s *session, l *runnerd.Link) {
	for {
		m := &wire.FromRunner{}
		if l.Receive(m) != nil {
			return
		}
		switch b := m.Body.(type) {
		case *wire.FromRunner_Note:
			t.log(b.Note.GetWarn(), b.Note.GetText())
			continue
		case *wire.FromRunner_Output:
			s.answered(b.Output.Ticket)
		}
		t.tell(node.RunnerAnswer{Body: m.Body})
	}
}

// order hands an order of the node on to the runner process.
func (t *executor) order(e node.RunnerOrder) {
	switch o := e.Body.(type) {
	case *wire.ToRunner_Adopt:
		t.adopt(o)
	case *wire.ToRunner_Exec:
		t.exec(o, e.Grant)
	case *wire.ToRunner_Read:
		if !t.session.read(o) {
			t.spawn(func() { t.tell(noOutput(o.Read.Ticket)) })
		}
	case *wire.ToRunner_Recall:
		if !t.session.recall(o.Recall) {
			t.session.send(o)
			return
		}
		t.spawn(func() { t.tell(node.RunnerAnswer{Body: &wire.FromRunner_Unbegun{Unbegun: o.Recall}}) })
	case *wire.ToRunner_Drop:
		fence := core.Fence(o.Drop)
		t.drop(fence, 0)
		t.files.forget(fence)
		t.session.send(o)
	case *wire.ToRunner_Release:
		t.drop(core.Fence(o.Release), 0) // its files were lost, and it never began
		t.session.send(o)
	default:
		t.session.send(o)
	}
}

// bring has the files of an attempt brought here, for its user.
func (t *executor) bring(g *wire.Grant) {
	if t.files.PrepareCached(core.Fence(g.Fence), g.Spec) {
		t.spawn(func() { t.tell(node.FilesFetched{Fence: core.Fence(g.Fence)}) })
		return
	}
	t.live.note(core.Fence(g.Fence), 0)
	as, _ := t.may.complete(&wire.RunnerExec{}, wire.PlainSpec(g.Spec)) // if it may not run here, exec says so
	t.files.bring(g, as)
}

// adopt begins a session: nothing that was said before it counts.
func (t *executor) adopt(o *wire.ToRunner_Adopt) {
	o.Adopt.Node = uint64(t.id)
	t.session = &session{
		reads: map[uint64]bool{}, waiting: []*wire.ToRunner{{Body: o}}, adopted: len(o.Adopt.Attempts), needed: make(chan struct{}),
	}
	t.sessions.put(t.session)
	t.secrets.adopt(o.Adopt.Attempts)
	left := make([]core.Fence, len(o.Adopt.Attempts))
	for i, s := range o.Adopt.Attempts {
		left[i] = core.Fence(s.GetFence())
	}
	t.live.begin(left)
}

func raw(words []string) [][]byte {
	out := make([][]byte, len(words))
	for i, w := range words {
		out[i] = []byte(w)
	}
	return out
}

// noOutput answers a Read that the runner process does not.
func noOutput(ticket uint64) node.Event {
	return node.RunnerAnswer{Body: &wire.FromRunner_Output{Output: &wire.RunnerOutput{Ticket: ticket}}}
}

// seen keeps account of the attempts by the events that the machine is told.
func (t *executor) seen(ev node.Event) {
	a, is := ev.(node.RunnerAnswer)
	if !is {
		return
	}
	switch a := a.Body.(type) {
	case *wire.FromRunner_Started:
		t.live.note(core.Fence(a.Started.Fence), int(a.Started.Pid))
	case *wire.FromRunner_Unbegun:
		t.drop(core.Fence(a.Unbegun), 0)
	case *wire.FromRunner_Gone:
		t.drop(core.Fence(a.Gone), 0)
	case *wire.FromRunner_Ended:
		t.drop(core.Fence(a.Ended.Fence), time.Duration(a.Ended.Result.GetCpuNanos()))
		if r := a.Ended.Result; len(r.GetStdoutTail())+len(r.GetStderrTail()) > 0 {
			select {
			case t.printed <- struct{}{}:
			default:
			}
		}
	}
}

// drop takes note that nothing of an attempt runs, and what processor time it has spent.
func (t *executor) drop(f core.Fence, spent time.Duration) {
	t.live.drop(f, spent)
	t.secrets.take(f)
}

// part lets go of the runner process when the node has ended, or ends it too.
func (t *executor) part(l *runnerd.Link, parted <-chan struct{}) {
	select {
	case forGood := <-t.goodbye:
		if forGood {
			l.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
			select {
			case <-parted: // it has ended
				return
			case <-time.After(farewellToRunner): // stuck in the kernel; the next start will see to it
			}
		}
		l.Close()
	case <-parted:
	}
}

// end is the end of the node. For good: its tasks end with it, because nobody
// would be left to say how they end.
func (t *executor) end(forGood bool) {
	t.goodbye <- forGood
	<-t.over
	if forGood {
		t.secrets.end()
	}
}

// lingering is how long tasks go on without this daemon, unless the options say.
func lingering(o *Options) time.Duration {
	switch {
	case o.Linger < 0:
		return 0
	case o.Linger > 0:
		return o.Linger
	case o.Dev:
		return devLinger
	}
	return supervise.Forever
}

// devLinger is enough to start a node again by hand, and does not leave a test's
// tasks behind for long.
const devLinger = time.Minute

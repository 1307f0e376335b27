package executor

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"hb/core/node"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

const (
	// reconnectPause is the pause after a failure to connect to a runner process.
	reconnectPause = time.Second
	// quitTimeout is how long a runner process may take to exit.
	quitTimeout = 10 * time.Second
)

// supervise connects each session to a runner process and relays its answers, until the node ends.
func (e *Executor) supervise() {
	defer close(e.done)
	go e.fitness.run(e.env.Context.Done(), e.env.Tell) // not awaited, because the disk may hang
	for {
		next, ok := e.sessions.Take(e.env.Context.Done())
		if !ok {
			return
		}
		s := next[len(next)-1]
		if !e.awaitNeed(s) {
			return
		}
		link := e.connect()
		if link == nil {
			return
		}
		s.open(link)
		disconnected := make(chan struct{})
		go e.disconnectOnStop(link, disconnected)
		e.receive(s, link)
		close(disconnected)
		link.Abort()
		for _, ticket := range s.close() {
			e.env.Tell(noOutput(ticket))
		}
		if e.env.Context.Err() != nil {
			return
		}
		e.env.Log(true, "the runner process, which runs this node's tasks, has ended; the node starts another")
		e.env.Tell(node.Orphaned{})
	}
}

// awaitNeed waits until a session needs a runner process, or returns false when the node ends. A
// runner is as large as an idle node, so the first one starts only with the first task.
func (e *Executor) awaitNeed(s *session) bool {
	if e.journalDamaged || s.adopted > 0 || runnerlink.Been(e.runner.DataDir) {
		return true
	}
	select {
	case <-s.needed:
		return true
	case <-e.env.Context.Done():
		return false
	}
}

// connect retries tryConnect until it succeeds. It returns nil when the node ends.
func (e *Executor) connect() *runnerlink.Link {
	logged := ""
	for {
		link, err := e.tryConnect()
		if err == nil {
			e.fitness.connectErr.Store(nil)
			return link
		}
		if text := err.Error(); text != logged {
			logged = text
			e.fitness.connectErr.Store(&text)
			e.env.Log(true, "this node can run no tasks for now: "+text)
		}
		if !e.env.Sleep(reconnectPause) {
			return nil
		}
	}
}

// tryConnect connects to the runner process, or starts one. A runner with another version or other
// settings is replaced: it ends if it is idle, and otherwise keeps only its current attempts.
func (e *Executor) tryConnect() (*runnerlink.Link, error) {
	options := e.runner
	options.Settings = runnerlink.Settings()
	link, hello, err := runnerlink.Dial(e.runner.DataDir, e.runner.Build)
	e.fitness.runner.Store(hello.GetPid())
	if err == nil && hello.GetVersion() == runnerlink.Version && hello.GetBuild() == e.runner.Build && hello.GetSettings() == options.Settings {
		return link, nil
	}
	switch {
	case err != nil && !runnerlink.Absent(err):
		return nil, fmt.Errorf("the runner process does not answer: %w", err)
	case err == nil && hello.GetAttempts() > 0 && hello.GetVersion() == runnerlink.Version:
		defer link.Close() // it is never without a daemon
		options.TakeOver = true
	case err == nil && hello.GetAttempts() > 0:
		link.Close()
		return nil, fmt.Errorf("the runner process %d belongs to another version of hb, which this one does not understand, and still runs %d tasks", hello.GetPid(), hello.GetAttempts())
	case err == nil:
		link.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
		awaitEOF(link)
	}
	if err := runnerlink.Start(options); err != nil {
		return nil, fmt.Errorf("the runner process does not start: %w", err)
	}
	if link, hello, err = runnerlink.Dial(e.runner.DataDir, e.runner.Build); err != nil {
		return nil, fmt.Errorf("the runner process has just been started and does not answer: %w", err)
	}
	e.fitness.runner.Store(hello.GetPid())
	return link, nil
}

// awaitEOF waits until the other side has ended.
func awaitEOF(l *runnerlink.Link) {
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		for l.Receive(&wire.FromRunner{}) == nil {
		}
	}()
	select {
	case <-gone:
	case <-time.After(quitTimeout): // stuck in the kernel; the next start will see to it
	}
	l.Abort()
}

// receive passes a runner's messages to the node until the connection ends.
func (e *Executor) receive(s *session, l *runnerlink.Link) {
	for {
		m := &wire.FromRunner{}
		if l.Receive(m) != nil {
			return
		}
		switch b := m.Body.(type) {
		case *wire.FromRunner_Note:
			e.env.Log(b.Note.GetWarn(), b.Note.GetText())
			continue
		case *wire.FromRunner_Stays:
			return
		case *wire.FromRunner_Output:
			s.answered(b.Output.Ticket)
		}
		e.env.Tell(node.RunnerAnswer{Body: m.Body})
	}
}

// disconnectOnStop closes the link when Stop is called. If the stop is final, it first ends the
// runner.
func (e *Executor) disconnectOnStop(l *runnerlink.Link, disconnected <-chan struct{}) {
	select {
	case final := <-e.stop:
		if final {
			l.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
			select {
			case <-disconnected: // the runner has exited, or stays for hb exec
				return
			case <-time.After(quitTimeout): // stuck in the kernel; the next start will see to it
			}
		}
		l.Close()
	case <-disconnected:
	}
}

// session holds the orders for one runner process. They are queued until it is connected, and
// dropped once it is gone.
type session struct {
	mu      sync.Mutex
	link    *runnerlink.Link
	waiting []*wire.ToRunner
	closed  bool
	reads   map[uint64]bool // tickets without an answer yet
	adopted int             // attempts that it begins with
	needed  chan struct{}   // closed at the first order after Adopt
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
	case m.GetRelease() != 0: // it only frees memory
		s.link.SendLater(m)
	default:
		s.link.Send(m)
	}
}

// read sends a request for output. It returns false if the session is closed.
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

func (s *session) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

func (s *session) answered(ticket uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reads, ticket)
}

// open sends the queued orders to a connected runner.
func (s *session) open(l *runnerlink.Link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.link = l
	for _, m := range s.waiting {
		l.Send(m)
	}
	s.waiting = nil
}

// close ends the session, and returns the tickets of unanswered reads.
func (s *session) close() (unanswered []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	unanswered = slices.Collect(maps.Keys(s.reads))
	s.waiting, s.reads = nil, nil
	return unanswered
}

package executor

import (
	"fmt"
	"time"

	"hb/core/node"
	"hb/core/tasks/runnerd"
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
		select {
		case <-e.env.Context.Done():
			return
		default:
		}
		e.env.Log(true, "the runner process, which runs this node's tasks, has ended; the node starts another")
		e.env.Tell(node.Orphaned{})
	}
}

// awaitNeed waits until a session needs a runner process, or returns false when the node ends. A
// runner is as large as an idle node, so the first one starts only with the first task.
func (e *Executor) awaitNeed(s *session) bool {
	if e.journalDamaged || s.adopted > 0 || runnerd.Been(e.runner.DataDir) {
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
func (e *Executor) connect() *runnerd.Link {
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
		select {
		case <-time.After(reconnectPause):
		case <-e.env.Context.Done():
			return nil
		}
	}
}

// tryConnect connects to the runner process, or starts one. A runner of another version is
// replaced: it ends if it is idle, and otherwise keeps only its current attempts.
func (e *Executor) tryConnect() (*runnerd.Link, error) {
	link, hello, err := runnerd.Dial(e.runner.DataDir, e.runner.Build)
	e.fitness.runner.Store(hello.GetPid())
	if err == nil && hello.GetVersion() == runnerd.Version && hello.GetBuild() == e.runner.Build {
		return link, nil
	}
	options := e.runner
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
	if link, hello, err = runnerd.Dial(e.runner.DataDir, e.runner.Build); err != nil {
		return nil, fmt.Errorf("the runner process has just been started and does not answer: %w", err)
	}
	e.fitness.runner.Store(hello.GetPid())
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
	case <-time.After(quitTimeout): // stuck in the kernel; the next start will see to it
	}
	l.Abort()
}

// receive passes a runner's messages to the node until the connection ends.
func (e *Executor) receive(s *session, l *runnerd.Link) {
	for {
		m := &wire.FromRunner{}
		if l.Receive(m) != nil {
			return
		}
		switch b := m.Body.(type) {
		case *wire.FromRunner_Note:
			e.env.Log(b.Note.GetWarn(), b.Note.GetText())
			continue
		case *wire.FromRunner_Output:
			s.answered(b.Output.Ticket)
		}
		e.env.Tell(node.RunnerAnswer{Body: m.Body})
	}
}

// disconnectOnStop closes the link when Stop is called. If the stop is final, it first ends the
// runner.
func (e *Executor) disconnectOnStop(l *runnerd.Link, disconnected <-chan struct{}) {
	select {
	case final := <-e.stop:
		if final {
			l.Send(&wire.ToRunner{Body: &wire.ToRunner_Quit{Quit: true}})
			select {
			case <-disconnected: // it has ended
				return
			case <-time.After(quitTimeout): // stuck in the kernel; the next start will see to it
			}
		}
		l.Close()
	case <-disconnected:
	}
}

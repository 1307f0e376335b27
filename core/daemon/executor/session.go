package executor

import (
	"slices"
	"sync"

	"hb/core/tasks/runnerd"
	"hb/core/wire"
)

// session holds the orders for one runner process. They are queued until it is connected, and
// dropped once it is gone.
type session struct {
	mu      sync.Mutex
	link    *runnerd.Link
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

func (s *session) answered(ticket uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.reads, ticket)
}

// open sends the queued orders to a connected runner.
func (s *session) open(l *runnerd.Link) {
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
	for ticket := range s.reads { // in any order
		unanswered = append(unanswered, ticket)
	}
	s.waiting, s.reads = nil, nil
	return unanswered
}

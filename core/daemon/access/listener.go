package access

import (
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"hb/netutil"
)

// recreateEvery is how often the file of the local socket is looked for.
const recreateEvery = 10 * time.Second

// recreatingListener is one listener across successive sockets at a path. A cleaner of temporary
// files, or the end of a login session, may remove the socket of a running node.
type recreatingListener struct {
	path   string
	listen func() (*net.UnixListener, error)

	mu     sync.Mutex
	active *net.UnixListener
	file   fs.FileInfo // of active
	closed bool
}

func newRecreatingListener(path string, listen func() (*net.UnixListener, error)) (*recreatingListener, error) {
	s := &recreatingListener{path: path, listen: listen}
	return s, s.open()
}

// open creates a socket and closes the previous one.
func (s *recreatingListener) open() error {
	l, err := s.listen()
	if err != nil {
		return err
	}
	file, err := os.Lstat(s.path)
	if err != nil {
		_ = l.Close()
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return l.Close()
	}
	if s.active != nil {
		s.active.SetUnlinkOnClose(false) // the path is the new one's
		_ = s.active.Close()
	}
	s.active, s.file = l, file
	return nil
}

func (s *recreatingListener) current() (l *net.UnixListener, closed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.active, s.closed
}

// Accept waits for a client, whichever socket it comes by.
func (s *recreatingListener) Accept() (net.Conn, error) {
	for {
		l, _ := s.current()
		conn, err := netutil.Accept(l)
		if next, closed := s.current(); err == nil || closed || next == l {
			return conn, err
		}
	}
}

// Close ends the listener and removes its file.
func (s *recreatingListener) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return s.active.Close()
}

// setDeadline sets the deadline of Accept.
func (s *recreatingListener) setDeadline(at time.Time) error {
	l, _ := s.current()
	return l.SetDeadline(at)
}

// Addr is where it listens.
func (s *recreatingListener) Addr() net.Addr {
	l, _ := s.current()
	return l.Addr()
}

// exists reports whether the path still leads to this socket.
func (s *recreatingListener) exists() bool {
	file, err := os.Lstat(s.path)
	s.mu.Lock()
	defer s.mu.Unlock()
	return err == nil && os.SameFile(file, s.file)
}

// Run recreates the socket whenever its file is gone, until the node ends.
func (s *Socket) Run() {
	again := time.NewTicker(recreateEvery)
	defer again.Stop()
	for logged := ""; ; {
		select {
		case <-again.C:
		case <-s.env.Context.Done():
			return
		}
		if s.listener.exists() {
			logged = ""
			continue
		}
		text := "somebody removed this node's socket; the node has created it again: " + s.listener.path
		err := s.listener.open()
		if err != nil {
			text = fmt.Sprintf("somebody removed this node's socket, and the node cannot create it again yet: %v", err)
			if os.Geteuid() != 0 {
				text += "; to keep a user's socket after logout: loginctl enable-linger"
			}
		}
		if text != logged {
			logged = text
			s.env.Log(err != nil, text)
		}
	}
}

// Lend runs server on the socket without identifying callers. It returns when the server is
// closed, and leaves the socket open.
func (s *Socket) Lend(server *http.Server) {
	_ = server.Serve(lentListener{s.listener})
	_ = s.listener.setDeadline(time.Time{})
}

// A lentListener is a listener whose Close interrupts Accept but leaves the socket open.
type lentListener struct{ *recreatingListener }

func (l lentListener) Close() error { return l.setDeadline(time.Unix(1, 0)) }

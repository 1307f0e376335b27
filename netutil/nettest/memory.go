package nettest

import (
	"net"
	"sync"
	"syscall"
)

// A MemoryListener accepts connections that exist only in memory. Unlike a socket, it lets the
// virtual clock of testing/synctest advance while a goroutine waits for it.
type MemoryListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// ListenInMemory returns a new listener.
func ListenInMemory() *MemoryListener {
	return &MemoryListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Dial connects to the listener. The connection has no buffer, as with net.Pipe.
func (l *MemoryListener) Dial() (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, syscall.ECONNREFUSED
	}
}

// Accept implements net.Listener.
func (l *MemoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *MemoryListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *MemoryListener) Addr() net.Addr { return &net.UnixAddr{Net: "unix", Name: "memory"} }

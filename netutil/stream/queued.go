package stream

import (
	"context"
	"errors"
	"net"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// A guest cannot tell a member that makes it wait from one that hangs, and would dial again. So the member
// sends the first byte of its answer ahead of the rest. That byte is always the same, so this notice is
// invisible to TLS, to proxies and to older guests.

const (
	// handshakeRecord is the type of the TLS record that carries a ServerHello (RFC 8446, section 5.1).
	handshakeRecord = 22
	// urgentProtocol is offered by a guest that asks for the urgent lane. It is never negotiated.
	urgentProtocol = "hb-urgent"
)

var errAfterNotice = errors.New("the handshake has failed after its answer had begun")

// A queuedConn is an accepted connection whose handshake may have to wait for a turn.
type queuedConn struct {
	net.Conn
	noticed bool   // the first byte of the answer is sent
	leave   func() // ends its turn; nil if it has had none
}

// awaitTurn waits at the turnstile. The turn ends with the next read or write, since those may block.
func (c *queuedConn) awaitTurn(ctx context.Context, t *turnstile, urgent bool) (err error) {
	c.leave, err = t.enter(ctx, &waiter{
		lane:   lane{source: sourceOf(remote(c).Addr()), urgent: urgent},
		hungUp: c.hungUp,
		notify: func() {
			n, _ := c.Conn.Write([]byte{handshakeRecord}) // the handshake finds out about an error
			c.noticed = n == 1
		},
	})
	return err
}

func (c *queuedConn) endTurn() {
	if c.leave != nil {
		c.leave()
	}
}

func (c *queuedConn) Read(b []byte) (int, error) {
	c.endTurn()
	return c.Conn.Read(b)
}

func (c *queuedConn) Write(b []byte) (int, error) {
	c.endTurn()
	if !c.noticed || len(b) == 0 {
		return c.Conn.Write(b)
	}
	if b[0] != handshakeRecord {
		return 0, errAfterNotice
	}
	c.noticed = false
	n, err := c.Conn.Write(b[1:])
	return n + 1, err
}

// hungUp reports whether either side has closed the connection.
func (c *queuedConn) hungUp() bool {
	tcp := socketOf(c.Conn)
	if tcp == nil {
		return false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return true
	}
	var events int16
	err = netutil.Control(raw, func(fd int) error {
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
		_, _ = unix.Poll(fds, 0) // if it fails, the handshake finds out
		events = fds[0].Revents
		return nil
	})
	return err != nil || events != 0
}

// A noticeConn is a guest's connection, which watches for the notice that its handshake waits.
type noticeConn struct {
	net.Conn
	queued func() // nil once the answer has begun
}

func (c *noticeConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n == 1 && c.queued != nil {
		c.queued()
	}
	c.queued = nil
	return n, err
}

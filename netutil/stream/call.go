package stream

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxCalls is how many calls one peer may have open to this process. Each tunnel is
// one, and a leader may need one relay for a whole rack.
const maxCalls = 256

// Call opens a two-way connection to a member. One that cannot be dialled may dial back
// (Guard.Recall). A nil Guard uses no TLS. Keep-alives make a read fail soon after the other
// machine is gone.
func (g *Guard) Call(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	if g == nil {
		tcp, err := dialCall(ctx, to, new(dialer))
		if err != nil {
			return nil, err
		}
		return g.checkCallee(tcp)
	}
	if g.Recall == nil {
		return g.call(ctx, to, g.Calls, new(dialer))
	}
	return g.callEither(ctx, to)
}

// PeerAt dials an address directly, and returns the peer that answers within limit, or 0.
func (g *Guard) PeerAt(ctx context.Context, to netip.AddrPort, limit time.Duration) PeerID {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := g.call(ctx, to, g.Calls, new(dialer))
	if err != nil {
		return 0
	}
	defer conn.Close()
	return conn.peer.id
}

// DialTCP opens a connection without TLS, with the timeouts of a call.
func DialTCP(ctx context.Context, to netip.AddrPort) (*net.TCPConn, error) {
	return dialCall(ctx, to, new(dialer))
}

func dialCall(ctx context.Context, to netip.AddrPort, d *dialer) (*net.TCPConn, error) {
	d.patient = true
	tcp, err := d.dial(ctx, to)
	if err != nil {
		return nil, err
	}
	if err := keepAlive(tcp); err != nil {
		_ = tcp.Close()
		return nil, err
	}
	WatchPeer(tcp)
	return tcp, nil
}

// keepAlive has the kernel look whether the other machine is still there.
func keepAlive(tcp *net.TCPConn) error {
	return tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: stallLimit, Interval: stallLimit / 2, Count: 2})
}

// call dials a member with d and runs the TLS handshake for protocol.
func (g *Guard) call(ctx context.Context, to netip.AddrPort, protocol string, d *dialer) (*dialledCall, error) {
	tcp, err := dialCall(ctx, to, d)
	if err != nil {
		return nil, err
	}
	return g.secureCall(ctx, tcp, protocol)
}

// secureCall puts TLS on a connection, which it closes on error.
func (g *Guard) secureCall(ctx context.Context, tcp net.Conn, protocol string) (*dialledCall, error) {
	sealed, who, err := g.dial(ctx, tcp, protocol)
	if err == nil {
		err = g.addDialled(who.id, tcp)
	}
	if err != nil {
		_ = tcp.Close()
		return nil, &handshakeError{err}
	}
	return &dialledCall{Conn: sealed, guard: g, tcp: tcp, peer: who}, nil
}

// dialledCall is a call that the guard knows of until it is closed.
type dialledCall struct {
	net.Conn
	guard *Guard
	tcp   net.Conn
	peer  peer
}

// Close implements net.Conn.
func (d *dialledCall) Close() error {
	d.guard.removeDialled(d.tcp)
	return d.Conn.Close()
}

// Calls are the calls that come in, for a server of their protocol.
type Calls struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
	addr  net.Addr
}

// NewCalls makes the listener for Incoming.Calls.
func NewCalls(addr net.Addr) *Calls {
	return &Calls{conns: make(chan net.Conn), done: make(chan struct{}), addr: addr}
}

// Accept waits for the next call.
func (c *Calls) Accept() (net.Conn, error) {
	select {
	case conn := <-c.conns:
		return conn, nil
	case <-c.done:
		return nil, net.ErrClosed
	}
}

// Close ends Accept, for good.
func (c *Calls) Close() error {
	c.once.Do(func() { close(c.done) })
	return nil
}

// Addr is the address that it was made with.
func (c *Calls) Addr() net.Addr { return c.addr }

// serve passes conn, which runs on over, to Accept, and returns when it is closed.
func (c *Calls) serve(ctx context.Context, over, conn net.Conn, who peer) error {
	limitUnsent(over)
	a := &acceptedCall{Conn: conn, peer: who, closed: make(chan struct{})}
	select {
	case c.conns <- a:
	case <-c.done:
		return nil
	case <-ctx.Done():
		return nil
	}
	select {
	case <-a.closed:
	case <-ctx.Done():
	}
	return nil
}

// maxUnsent is how much of an answer may wait in this machine for its link.
const maxUnsent = 128 << 10

// limitUnsent limits the kernel's backlog of a connection, so that data which was written is about
// to arrive.
func limitUnsent(conn net.Conn) {
	if tcp, is := conn.(syscall.Conn); is {
		if raw, err := tcp.SyscallConn(); err == nil { // what fails only makes it slower
			_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) })
		}
	}
}

// acceptedCall is a call that says when it was closed.
type acceptedCall struct {
	net.Conn
	peer   peer
	once   sync.Once
	closed chan struct{}
}

type callerKey struct{}

// WithCaller is the ConnContext of an HTTP server on Calls.
func WithCaller(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, callerKey{}, conn.(*acceptedCall).peer)
}

// Caller returns who has made a request of such a server. Both are zero without TLS.
func Caller(ctx context.Context) (PeerID, PeerKey) {
	who, _ := ctx.Value(callerKey{}).(peer)
	return who.id, who.key
}

// Close implements net.Conn.
func (a *acceptedCall) Close() error {
	a.once.Do(func() { close(a.closed) })
	return a.Conn.Close()
}

// peekedConn is a connection of which the first byte has been read.
type peekedConn struct {
	net.Conn
	first []byte
}

// Read returns that byte first.
func (b *peekedConn) Read(into []byte) (int, error) {
	if len(b.first) > 0 && len(into) > 0 {
		n := copy(into, b.first)
		b.first = b.first[n:]
		return n, nil
	}
	return b.Conn.Read(into)
}

// plainCall reports whether a connection without TLS is a call. HTTP begins with a letter, which
// no frame length does.
func plainCall(conn net.Conn) (*peekedConn, bool, error) {
	b := &peekedConn{Conn: conn, first: make([]byte, 1)}
	if _, err := io.ReadFull(conn, b.first); err != nil {
		return nil, false, err
	}
	return b, b.first[0] >= 'A', nil
}

// isCall reports whether a handshake was for a call, dialled by either side.
func (g *Guard) isCall(conn *tls.Conn) bool {
	return g.Calls != "" && conn.ConnectionState().NegotiatedProtocol == g.Calls || g.isReturned(conn)
}

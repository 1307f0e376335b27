package stream

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"
)

// returnLimit is how long the called member may take to dial back and shake hands, which
// takes three round trips, if the caller's own dial fails.
const returnLimit = dialTimeout

// pendingCall is a call that the called member may return, until done is closed.
type pendingCall struct {
	conns chan net.Conn
	done  <-chan struct{}
}

// callEither dials a member and, if that takes long or fails, has it dial this process.
func (g *Guard) callEither(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	type called struct {
		conn *dialledCall
		err  error
	}
	var d dialer
	straight := make(chan called)
	go func() {
		conn, err := g.call(ctx, to, g.Calls, &d)
		select {
		case straight <- called{conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close()
			}
		}
	}()
	call, back := rand.Uint64(), pendingCall{make(chan net.Conn), ctx.Done()}
	g.setPending(call, back)
	defer g.setPending(call, pendingCall{})
	recalled, failed := time.Time{}, error(nil)
	late := time.NewTimer(callAfter)
	defer late.Stop()
	for {
		select {
		case c := <-straight:
			if c.err == nil {
				return c.conn, nil
			}
			failed = c.err
			late.Reset(returnLimit - time.Since(cmp.Or(recalled, time.Now())))
		case conn := <-back.conns:
			return conn, nil
		case <-late.C:
			if failed != nil {
				return nil, failed
			}
			switch connected, waited := d.progress(); {
			case connected:
				continue // the member is slow, and not behind a firewall
			case waited < callAfter:
				late.Reset(max(callAfter-waited, pollEvery))
				continue
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if recalled.IsZero() {
			recalled = time.Now()
			g.Recall(to, call)
		}
	}
}

// setPending registers a call that may be dialled back. The zero pendingCall removes it.
func (g *Guard) setPending(call uint64, back pendingCall) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if delete(g.pending, call); back.conns != nil {
		g.pending[call] = back
	}
}

// Return dials a member whose call could not get here, and has it served.
func (g *Guard) Return(ctx context.Context, to netip.AddrPort, call uint64, by *Calls) error {
	if g == nil || by == nil {
		return errProtocol
	}
	conn, err := g.call(ctx, to, g.Returns, new(dialer))
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Write(binary.BigEndian.AppendUint64(nil, call)); err != nil {
		return err
	}
	return by.serve(ctx, conn.tcp, conn, conn.peer)
}

// isReturned reports whether a handshake was for a call that the called side has dialled.
func (g *Guard) isReturned(conn *tls.Conn) bool {
	return g.Returns != "" && conn.ConnectionState().NegotiatedProtocol == g.Returns
}

var errNotAwaited = errors.New("it returns a call for which nobody waits any more")

// serveCallback hands a connection that was dialled back to the waiting caller, and returns when
// that has closed it.
func (g *Guard) serveCallback(ctx context.Context, tcp net.Conn, conn *tls.Conn) error {
	var call [8]byte
	_ = conn.SetReadDeadline(time.Now().Add(firstFrameLimit))
	if _, err := io.ReadFull(conn, call[:]); err != nil {
		return err
	}
	_ = conn.SetReadDeadline(time.Time{})
	if t, is := tcp.(*net.TCPConn); is {
		if err := keepAlive(t); err != nil {
			return err
		}
	}
	g.mu.Lock()
	back, is := g.pending[binary.BigEndian.Uint64(call[:])]
	g.mu.Unlock()
	if !is {
		return errNotAwaited
	}
	a := &acceptedCall{Conn: conn, closed: make(chan struct{})}
	select {
	case back.conns <- a:
	case <-back.done:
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

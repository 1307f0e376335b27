package stream

import (
	"context"
	"errors"
	"io"
	"net"

	"hb/netutil/owner"
)

// This file authenticates the connections that have no TLS.

// checkCaller returns an error unless a process of this user has dialled an accepted connection.
func checkCaller(conn net.Conn) error {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP { // a tunnel ends here, and each of its legs was checked
		return nil
	}
	err := owner.CheckAccepted(tcp)
	if errors.Is(err, owner.ErrGone) {
		return io.EOF // the caller has hung up, which needs no report
	}
	return err
}

// checkCallee returns a dialled connection if g will authenticate it, or if a process of this user is at
// its other end. Otherwise it closes the connection.
func (g *Guard) checkCallee(tcp *net.TCPConn) (net.Conn, error) {
	if g != nil {
		return tcp, nil
	}
	if err := owner.CheckDialled(tcp); err != nil {
		_ = tcp.Close()
		return nil, err
	}
	return tcp, nil
}

// linger ends a stream without TLS for writing, and waits until the other side has ended it, or ctx
// is done. The other side drops the frames of a socket that is closed before it has checked the owner.
// It returns what has ended the wait.
func (s *outbound) linger(ctx context.Context) error {
	tcp, isPlain := s.conn.(*net.TCPConn)
	if !isPlain {
		return nil
	}
	if err := tcp.CloseWrite(); err != nil {
		return err
	}
	select {
	case err := <-s.ended:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

package stream

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheSideThatDialsWaitsLongerForAHandshake(t *testing.T) {
	g := newAuthority(t).guard(t, 1)
	for want, handshake := range map[time.Duration]func(*testing.T, net.Conn) error{
		5 * time.Second: func(t *testing.T, conn net.Conn) error {
			_, _, err := g.accept(t.Context(), conn, false, nil)
			return err
		},
		15 * time.Second: func(t *testing.T, conn net.Conn) error {
			_, _, err := g.dial(t.Context(), conn, testProtocol)
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			conn, silent := net.Pipe()
			defer silent.Close()
			began := time.Now()
			if err := handshake(t, conn); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != want {
				t.Errorf("the handshake ended after %v with %v, want a timeout after %v", time.Since(began), err, want)
			}
		})
	}
}

func TestAHandshakeThatTimesOutIsReset(t *testing.T) {
	t.Parallel()
	server := serveGuarded(t, Incoming{Guard: newAuthority(t).guard(t, 1)})
	conn, err := net.Dial("tcp", server.at.String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.ReadAll(conn); !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("the connection ended with %v, want a reset", err)
	}
}

package netutil

import (
	"errors"
	"net"
	"os"
	"time"
)

// acceptPause is the wait after a failed accept.
const acceptPause = 50 * time.Millisecond

// Accept waits for a connection. It fails only if the listener is closed or its deadline has
// passed. Any other error may pass, like a lack of descriptors or memory, or concerns only one
// connection.
func Accept(l net.Listener) (net.Conn, error) {
	for {
		conn, err := l.Accept()
		if err == nil || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
			return conn, err
		}
		time.Sleep(acceptPause)
	}
}

// A Persistent listener accepts as [Accept] does.
type Persistent struct{ net.Listener }

// Accept waits for a connection.
func (l Persistent) Accept() (net.Conn, error) { return Accept(l.Listener) }

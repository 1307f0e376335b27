// Package runnerlink starts the runner process (core/tasks/runnerd) and carries the messages between
// it and its daemon. It has all that the two programs must agree on.
//
//	start.go      the arguments of the process, and how a daemon starts it
//	link.go       its socket, and the stream of messages
//	settings.go   whether a running process must be replaced
//	variables.go  the variables by which the processes of an attempt are recognized
package runnerlink

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
	"hb/netutil"
	"hb/netutil/stream"
)

// Version is that of the messages between a daemon and its runner process
// (wire.ToRunner, wire.FromRunner). It changes only when one of another version
// would misunderstand them; new fields and bodies do not change it. Version 1 would
// run everything as its own user.
const Version = 2

// helloTime is how long the other side may take to say hello.
const helloTime = 10 * time.Second

// lazyDelay is how long SendLater may hold a message.
const lazyDelay = 250 * time.Millisecond

// The files in the data directory by which a runner process is found.
const (
	SocketName = "tasks.sock"
	LockName   = "tasks.lock"
)

// Link is a stream of messages between a daemon and its runner process: frames
// of netutil, each a message of wire.
type Link struct {
	conn   *net.UnixConn
	frames *stream.FrameReader

	mu      sync.Mutex
	out     []byte // frames that wait to be written
	closed  bool
	wake    chan struct{}
	lazy    *time.Timer   // wakes the writer after SendLater
	written chan struct{} // closed when the writer has ended
}

// New returns a link over a connection.
func New(conn *net.UnixConn) *Link {
	l := &Link{conn: conn, frames: stream.NewFrameReader(conn), wake: make(chan struct{}, 1), written: make(chan struct{})}
	l.lazy = time.AfterFunc(lazyDelay, l.nudge)
	go l.write()
	return l
}

// CheckExec returns an error if an order to start an attempt is too large for a link. No other
// message can grow to that size.
func CheckExec(e *wire.RunnerExec) error {
	size := proto.Size(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: e}})
	if size > stream.MaxFrame {
		return fmt.Errorf("the command and its variables have %d bytes, and the limit is %d MiB", size, stream.MaxFrame>>20)
	}
	return nil
}

// Send queues a message for the other process. It never waits.
func (l *Link) Send(m proto.Message) {
	l.mu.Lock()
	if !l.closed {
		l.out = stream.AppendFrame(l.out, wire.Marshal(m))
	}
	l.mu.Unlock()
	l.nudge()
}

// SendLater is like Send, but lets the message wait up to lazyDelay for the next one. That saves
// waking the other process.
func (l *Link) SendLater(m proto.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return
	}
	if len(l.out) == 0 {
		l.lazy.Reset(lazyDelay)
	}
	l.out = stream.AppendFrame(l.out, wire.Marshal(m))
}

func (l *Link) nudge() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// write sends whatever has gathered, as one.
func (l *Link) write() {
	defer close(l.written)
	for range l.wake {
		l.mu.Lock()
		out, closed := l.out, l.closed
		l.out = nil
		l.mu.Unlock()
		if len(out) > 0 {
			if _, err := l.conn.Write(out); err != nil {
				// Receive returns what has arrived and then fails. Close would discard it.
				_ = l.conn.CloseRead()
				return
			}
		}
		if closed {
			return
		}
	}
}

// Receive waits for the next message.
func (l *Link) Receive(into proto.Message) error {
	frame, err := l.frames.Next()
	if err != nil {
		return err
	}
	return wire.UnmarshalLong(frame, into)
}

// Close writes the queued messages, for up to a second, and closes the connection.
func (l *Link) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.conn.SetWriteDeadline(time.Now().Add(time.Second))
	l.nudge()
	<-l.written
	l.conn.Close()
}

// Abort closes the connection and drops the queued messages.
func (l *Link) Abort() {
	l.conn.Close()
	l.Close()
}

// inDir calls do with a path of a file in dir that is short enough for a socket, however long
// dir is.
func inDir(dir, name string, do func(path string) error) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return do(fmt.Sprintf("/proc/self/fd/%d/%s", d.Fd(), name))
}

// Listen creates the socket with the given name in a directory, and replaces an old one.
func Listen(dir, name string) (l *net.UnixListener, err error) {
	if err := os.Remove(filepath.Join(dir, name)); err != nil && !os.IsNotExist(err) {
		return nil, err
	}
	err = inDir(dir, name, func(path string) error {
		l, err = net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
		if err != nil {
			return err
		}
		l.SetUnlinkOnClose(false) // by that path it cannot be found any more
		return os.Chmod(path, 0o600)
	})
	return l, err
}

// Dial connects a daemon to the runner process of a data directory, if there is
// one, and returns its hello.
// If the process does not answer, hello has only its PID, beside the error.
func Dial(dataDir, build string) (*Link, *wire.RunnerHello, error) {
	return DialSocket(dataDir, SocketName, build)
}

// DialSocket is like Dial, for the socket with the given name.
func DialSocket(dataDir, name, build string) (l *Link, hello *wire.RunnerHello, err error) {
	err = inDir(dataDir, name, func(path string) error {
		conn, err := net.DialTimeout("unix", path, helloTime)
		if err == nil {
			l = New(conn.(*net.UnixConn))
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	l.Send(&wire.ToRunner{Body: &wire.ToRunner_Hello{Hello: Hello(build, 0)}})
	l.conn.SetReadDeadline(time.Now().Add(helloTime))
	first := &wire.FromRunner{}
	if err = l.Receive(first); err == nil && first.GetHello() == nil {
		err = fmt.Errorf("it begins with %T", first.Body)
	}
	if err != nil {
		peer, _ := netutil.PeerOf(l.conn) // without it the PID is 0
		l.Abort()
		return nil, &wire.RunnerHello{Pid: int64(peer.PID)}, fmt.Errorf("what listens on %s is no runner process: %w", filepath.Join(dataDir, name), err)
	}
	l.conn.SetReadDeadline(time.Time{})
	return l, first.GetHello(), nil
}

// Hello returns the first message of this process on a link.
func Hello(build string, attempts int) *wire.RunnerHello {
	return &wire.RunnerHello{Version: Version, Build: build, Pid: int64(os.Getpid()), Attempts: uint32(attempts)}
}

package stream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// A dialer opens one TCP connection, and lets other goroutines see how far it is.
type dialer struct {
	// patient is set for calls, whose readers may pause. They get WatchPeer in place of
	// TCP_USER_TIMEOUT.
	patient bool

	mu        sync.Mutex
	socket    syscall.RawConn // nil until there is one
	began     time.Time       // when the socket was made
	connected bool
}

// dial opens the connection. It has no keep-alives: the failure detector needs far
// fewer packets to find a host that is gone.
func (d *dialer) dial(ctx context.Context, to netip.AddrPort) (*net.TCPConn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	d.limit(ctx, cancel, dialTimeout)
	nd := net.Dialer{KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) error {
		d.mu.Lock()
		d.socket, d.began = c, time.Now()
		d.mu.Unlock()
		return netutil.Control(c, func(fd int) error {
			if err := limitSegments(fd, to.Addr()); err != nil || d.patient {
				return err
			}
			return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(stallLimit/time.Millisecond))
		})
	}}
	conn, err := nd.DialContext(ctx, "tcp", to.String())
	if err != nil {
		if op := (*net.OpError)(nil); errors.As(err, &op) && context.Cause(ctx) == os.ErrDeadlineExceeded {
			op.Err = os.ErrDeadlineExceeded
		}
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.connected = true
	return conn.(*net.TCPConn), nil
}

// limit cancels the dial if the peer leaves it unanswered for dialTimeout. Its first
// check is delayed by after.
func (d *dialer) limit(ctx context.Context, cancel context.CancelCauseFunc, after time.Duration) {
	time.AfterFunc(after, func() {
		switch connected, waited := d.progress(); {
		case connected || ctx.Err() != nil:
		case waited >= dialTimeout:
			cancel(os.ErrDeadlineExceeded)
		default:
			d.limit(ctx, cancel, dialTimeout-waited)
		}
	})
}

// progress reports whether the other host has accepted the connection and, if not,
// for how long the kernel has waited for its answer.
//
// It asks the kernel because a process that is short of processor time starts its
// dials late and learns late that they have succeeded. Taking that for a broken link
// would make an overloaded cluster open yet more connections, through relays.
func (d *dialer) progress() (connected bool, waited time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.connected || d.socket == nil {
		return d.connected, 0
	}
	info, err := tcpInfo(d.socket)
	switch {
	case err != nil || info.State == unix.BPF_TCP_CLOSE: // not begun, or failed
		return false, 0
	case info.State == unix.BPF_TCP_SYN_SENT:
		return false, time.Since(d.began)
	}
	d.connected = true
	return true, 0
}

func tcpInfo(socket syscall.RawConn) (info *unix.TCPInfo, err error) {
	err = netutil.Control(socket, func(fd int) (err error) {
		info, err = unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		return err
	})
	return info, err
}

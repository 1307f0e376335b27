package stream

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/netutil"
)

// maxSegment is the most that a TCP packet of hb carries, in bytes. With its headers it
// fits the least MTU of IPv6, 1280, and with it every way that is in use: a tunnel, a
// VLAN or PPPoE that drops longer ones without a word (a path MTU black hole, RFC 2923)
// would else let a connection begin and swallow the first certificate.
const maxSegment = 1280 - 60

// limitSegments limits the segment size of an unconnected socket, in both directions. Loopback
// needs no limit, and is faster without.
func limitSegments(fd int, at netip.Addr) error {
	if at.IsLoopback() {
		return nil
	}
	return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_MAXSEG, maxSegment)
}

// Dial opens a connection to HOST:PORT whose packets get through wherever those of
// members do. Of several addresses it takes the first that answers.
func Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Control: func(_, to string, c syscall.RawConn) error {
		at, err := netip.ParseAddrPort(to)
		if err != nil {
			return err
		}
		return netutil.Control(c, func(fd int) error { return limitSegments(fd, at.Addr()) })
	}}
	conn, err := d.DialContext(ctx, "tcp", addr)
	var unknown *net.DNSError
	if !errors.As(err, &unknown) {
		return conn, err
	}
	host, port, _ := net.SplitHostPort(addr)
	found, none := netutil.FindHost(ctx, host)
	if none != nil {
		return nil, err
	}
	for _, a := range found {
		if conn, err = d.DialContext(ctx, "tcp", net.JoinHostPort(a.String(), port)); err == nil {
			break
		}
	}
	return conn, err
}

// Listen accepts streams at an address and port (0: any free one). The kernel
// asks whether the other side is still there when a stream has been idle for
// longer than its sender would have left it open.
func Listen(at netip.AddrPort) (net.Listener, error) {
	lc := net.ListenConfig{
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: idleLimit + idleLimit/2},
		Control: func(_, _ string, c syscall.RawConn) error {
			return netutil.Control(c, func(fd int) error { return limitSegments(fd, at.Addr()) })
		},
	}
	return lc.Listen(context.Background(), netutil.Network("tcp", at.Addr()), at.String())
}

package datagram

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// pollMillis is the longest wait outside Go's poller, and so the longest delay of a Close.
const pollMillis = 20

// readUntil calls try whenever the socket may be readable, until try reports true. It fails only
// if the socket is closed.
//
// Go's poller takes a socket for broken if its only event is an error, and fails all reads until
// the next event. That happens when an ICMP error arrives while the send buffer is full. The socket
// is in order, so readUntil waits with poll(2) meanwhile.
func readUntil(raw syscall.RawConn, try func(fd uintptr) bool) error {
	for {
		err := raw.Read(try)
		if err == nil || errors.Is(err, net.ErrClosed) {
			return err
		}
		done := false
		err = raw.Control(func(fd uintptr) {
			done = try(fd)
			if !done {
				// Whatever ends the wait, the next try shows what there is to read.
				_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, pollMillis)
			}
		})
		if done || err != nil {
			return err
		}
	}
}

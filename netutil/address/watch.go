package address

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Watcher reports changes of interfaces and their addresses.
type Watcher struct {
	file *os.File
	raw  syscall.RawConn
}

// Watch subscribes to the kernel's notifications (rtnetlink(7)).
func Watch() (*Watcher, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("watching addresses: %w", err)
	}
	file := os.NewFile(uintptr(fd), "rtnetlink")
	about := &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR}
	raw, err := file.SyscallConn()
	if err == nil {
		err = unix.Bind(fd, about)
	}
	if err != nil {
		_ = file.Close()
		return nil, fmt.Errorf("watching addresses: %w", err)
	}
	return &Watcher{file, raw}, nil
}

// Wait returns after a change, and takes all that have come by then for one. An error is
// final: Close was called.
func (w *Watcher) Wait() error {
	changed := false
	b := make([]byte, 64<<10)
	return w.raw.Read(func(fd uintptr) bool {
		for {
			switch _, err := unix.Read(int(fd), b); err {
			case unix.EAGAIN:
				return changed
			case unix.EINTR:
			default: // more than fitted into the queue (ENOBUFS) is a change, too
				changed = true
			}
		}
	})
}

// Close ends the watch, and a Wait that waits.
func (w *Watcher) Close() error { return w.file.Close() }

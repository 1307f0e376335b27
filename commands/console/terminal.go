package console

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// foregroundGroup returns the process group that gets the signals of this process's
// terminal. It fails if there is no terminal.
func foregroundGroup() (int, error) {
	fd, err := unix.Open("/dev/tty", unix.O_RDONLY|unix.O_NOCTTY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	group, err := unix.IoctlGetInt(fd, unix.TIOCGPGRP)
	return group, errors.Join(err, unix.Close(fd))
}

// HasTerminal reports whether this process has a terminal whose keys can signal it.
func HasTerminal() bool {
	_, err := foregroundGroup()
	return err == nil
}

// InForeground reports whether this process is in the foreground of its terminal.
func InForeground() bool {
	group, err := foregroundGroup()
	return err == nil && group == syscall.Getpgrp()
}

package linux

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Errno returns the system call error that err wraps, or else err.
func Errno(err error) error {
	if errno, is := errors.AsType[unix.Errno](err); is {
		return errno
	}
	return err
}

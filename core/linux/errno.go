package linux

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Errno returns the system call error that err wraps, or else err.
func Errno(err error) error {
	var errno unix.Errno
	if errors.As(err, &errno) {
		return errno
	}
	return err
}

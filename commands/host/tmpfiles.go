package host

import (
	"os"

	"golang.org/x/sys/unix"
)

// protectFromCleaner keeps systemd-tmpfiles out of a directory until release is called. It deletes
// old files below /tmp, but skips a directory that has a BSD lock.
func protectFromCleaner(dir string) (release func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {} // the first use of the directory reports the cause
	}
	_ = unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB) // not every file system has locks
	return func() { _ = f.Close() }
}

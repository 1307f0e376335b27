//go:build linux

// Package platform has the system calls of the Go client that exist only on Linux, so that
// programs which import it still build for other systems. There they fail with [Check]'s error.
package platform

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Flags of open and lseek.
const (
	LargeFile = syscall.O_LARGEFILE
	SeekData  = unix.SEEK_DATA
	SeekHole  = unix.SEEK_HOLE
)

// CreateNew are the flags that create a regular file. O_NONBLOCK has no effect on such a file,
// and saves package os four calls of fcntl.
const CreateNew = os.O_CREATE | os.O_EXCL | LargeFile | syscall.O_NONBLOCK

// Check returns an error unless the system is Linux.
func Check() error { return nil }

// Inode is what the system knows of a file.
type Inode = syscall.Stat_t

// Stat returns the inode behind a result of package os.
func Stat(info fs.FileInfo) *Inode { return info.Sys().(*Inode) }

// IsVirtual reports whether a file lies in /proc or /sys, where sizes mean nothing.
func IsVirtual(f *os.File) bool {
	var st unix.Statfs_t
	return unix.Fstatfs(int(f.Fd()), &st) == nil && (st.Type == unix.PROC_SUPER_MAGIC || st.Type == unix.SYSFS_MAGIC || st.Type == unix.CGROUP2_SUPER_MAGIC)
}

// IsMountPoint reports whether a file is the root of a mount.
func IsMountPoint(f *os.File) bool {
	var st unix.Statx_t
	return unix.Statx(int(f.Fd()), "", unix.AT_EMPTY_PATH, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

// SetTime sets the times of a name in dir, without following a link.
func SetTime(dir *os.File, name string, t time.Time) error {
	at, err := unix.TimeToTimespec(t)
	if err != nil {
		return err
	}
	return unix.UtimesNanoAt(int(dir.Fd()), name, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}

// SetFileTime sets the times of an open file.
func SetFileTime(f *os.File, t time.Time) error {
	at, err := unix.TimeToTimespec(t)
	if err != nil {
		return err
	}
	// This is futimens(3). Package unix cannot pass a null path.
	if _, _, errno := unix.Syscall6(unix.SYS_UTIMENSAT, f.Fd(), 0, uintptr(unsafe.Pointer(&[2]unix.Timespec{at, at})), 0, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// StartWriteback starts writing a file to the disk, so that little is left for a later sync.
func StartWriteback(f *os.File) {
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE) // the sync reports errors
}

// TryLock takes an exclusive flock without waiting.
func TryLock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB) }

// ListXattr is flistxattr(2).
func ListXattr(f *os.File, b []byte) (int, error) { return unix.Flistxattr(int(f.Fd()), b) }

// GetXattr is fgetxattr(2).
func GetXattr(f *os.File, name string, b []byte) (int, error) {
	return unix.Fgetxattr(int(f.Fd()), name, b)
}

// SetXattr is fsetxattr(2).
func SetXattr(f *os.File, name string, b []byte) error {
	return unix.Fsetxattr(int(f.Fd()), name, b, 0)
}

// RemoveXattr is fremovexattr(2).
func RemoveXattr(f *os.File, name string) error { return unix.Fremovexattr(int(f.Fd()), name) }

// BootTime returns the nanoseconds since the machine started, including suspends.
func BootTime() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts); err != nil {
		panic(fmt.Sprintf("clock_gettime(CLOCK_BOOTTIME): %v", err))
	}
	return ts.Nano()
}

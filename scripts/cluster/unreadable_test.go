package cluster

import (
	endian "encoding/binary"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// failReads returns a function that makes every read of a file fail with EIO, in all processes,
// until the test ends. Like a bad sector, the fault stays with the inode. Files that were opened
// before may not be affected. It needs root and Linux 6.14.
func failReads(t testing.TB, dir string) func(path string) error {
	fd, err := unix.FanotifyInit(unix.FAN_CLASS_PRE_CONTENT|unix.FAN_CLOEXEC|unix.FAN_NONBLOCK, unix.O_RDONLY|unix.O_CLOEXEC|unix.O_LARGEFILE)
	if err != nil {
		t.Skipf("SKIPPED: no fanotify here, so read errors are NOT tested in this run: %v", err)
	}
	group := os.NewFile(uintptr(fd), "fanotify")
	t.Cleanup(func() { _ = group.Close() })
	// Only a kernel that can return EIO knows this event.
	if err := unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_PRE_ACCESS, unix.AT_FDCWD, dir); err != nil {
		t.Skipf("SKIPPED: fanotify cannot fail reads here, so read errors are NOT tested in this run: %v", err)
	}
	go func() {
		for event := (unix.FanotifyEventMetadata{}); endian.Read(group, endian.NativeEndian, &event) == nil; {
			_ = endian.Write(group, endian.NativeEndian, unix.FanotifyResponse{Fd: event.Fd, Response: unix.FAN_DENY | uint32(unix.EIO)<<24})
			_ = unix.Close(int(event.Fd))
		}
	}()
	return func(path string) error {
		return unix.FanotifyMark(fd, unix.FAN_MARK_ADD, unix.FAN_ACCESS_PERM, unix.AT_FDCWD, path)
	}
}

package platform

import (
	"fmt"
	"math"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// CanSyncAll reports whether SyncAll is as safe as fsync on the file system of f. Network and FUSE
// file systems may pass only an fsync on to their servers.
func CanSyncAll(f *os.File) bool {
	var st unix.Statfs_t
	if unix.Fstatfs(int(f.Fd()), &st) != nil {
		return false
	}
	switch uint32(st.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC:
		return true
	}
	return false
}

// SyncAll syncs the file system of f. WriteError must then be called for each file that matters,
// because syncfs(2) reports no errors before Linux 5.8, and none from before f was opened.
func SyncAll(f *os.File) error { return unix.Syncfs(int(f.Fd())) }

// WriteError returns the error with which the kernel has failed to write back a file, if any.
func WriteError(f *os.File) error {
	return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WAIT_BEFORE)
}

// Unsynced returns how many bytes of all programs wait for a disk, or math.MaxInt64 if that is unknown.
func Unsynced() (bytes int64) {
	text, _ := os.ReadFile("/proc/meminfo") // without it, Sscan fails
	for _, label := range []string{"\nDirty:", "\nWriteback:"} {
		_, rest, _ := strings.Cut(string(text), label)
		var kib int64
		if _, err := fmt.Sscan(rest, &kib); err != nil {
			return math.MaxInt64
		}
		bytes += kib << 10
	}
	return bytes
}

// MaxOpenFiles returns how many files this process may have open, or 0 if that is unknown.
func MaxOpenFiles() int {
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)
	return int(min(limit.Cur, math.MaxInt32))
}

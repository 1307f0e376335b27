//go:build !linux

package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// Flags that have no use here: no file counts as sparse.
const LargeFile, SeekData, SeekHole = 0, 0, 0

// CreateNew are the flags that create a regular file.
const CreateNew = os.O_CREATE | os.O_EXCL

// Check returns an error unless the system is Linux.
func Check() error { return fmt.Errorf("hb does this only on Linux: %w", errors.ErrUnsupported) }

// Inode has the fields of Linux's stat that hb reads.
type Inode struct {
	Dev, Ino, Nlink uint64
	Uid, Gid, Mode  uint32
	Size, Blocks    int64
	Ctim            syscall.Timespec
}

// Stat describes a file as one with a single name and without holes.
func Stat(info fs.FileInfo) *Inode {
	return &Inode{Nlink: 1, Size: info.Size(), Blocks: info.Size()/512 + 1}
}

// IsVirtual returns false.
func IsVirtual(*os.File) bool { return false }

// IsMountPoint returns false.
func IsMountPoint(*os.File) bool { return false }

// SetTime fails.
func SetTime(*os.File, string, time.Time) error { return Check() }

// SetFileTime fails.
func SetFileTime(*os.File, time.Time) error { return Check() }

// StartWriteback does nothing.
func StartWriteback(*os.File) {}

// CanSyncAll returns false.
func CanSyncAll(*os.File) bool { return false }

// SyncAll fails.
func SyncAll(*os.File) error { return Check() }

// WriteError fails.
func WriteError(*os.File) error { return Check() }

// Unsynced returns 0.
func Unsynced() int64 { return 0 }

// MaxOpenFiles returns 0.
func MaxOpenFiles() int { return 0 }

// TryLock fails.
func TryLock(*os.File) error { return Check() }

// ListXattr fails.
func ListXattr(*os.File, []byte) (int, error) { return 0, Check() }

// GetXattr fails.
func GetXattr(*os.File, string, []byte) (int, error) { return 0, Check() }

// SetXattr fails.
func SetXattr(*os.File, string, []byte) error { return Check() }

// RemoveXattr fails.
func RemoveXattr(*os.File, string) error { return Check() }

// BootTime panics: callers use Check first.
func BootTime() int64 { panic(Check()) }

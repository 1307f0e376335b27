package spares

import (
	"io/fs"
	"os"
	"strings"
	"sync"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"

	"hb/core/bundle/sparse"
)

// minWatched is the size from which a watch is cheaper than a checksum.
const minWatched = 64 << 10

// readFlags open a file that may have been replaced by a link or a pipe.
const readFlags = os.O_RDONLY | syscall.O_LARGEFILE | syscall.O_NONBLOCK | syscall.O_NOFOLLOW | syscall.O_CLOEXEC

// A fileCopy is one inode with the contents of a shared file. It passes from element to element.
type fileCopy struct {
	packed   int64  // its size in the bundle
	path     string // while it is a spare
	stamp    stamp  // since hb last moved it
	watch    int    // 0 if it has none
	sum      uint64
	hasSum   bool
	flags    uint32 // those of chattr(1), as they were before any task had it
	hasFlags bool
}

// attributes are what two files must agree in, apart from their contents, to become one.
type attributes struct {
	size, modified int64
	mode           fs.FileMode
	uid, gid       uint32
}

// A stamp is the state of an inode.
type stamp struct {
	attributes
	inode, links uint64
	changed      int64
}

func stampOf(info fs.FileInfo) stamp {
	stat := info.Sys().(*syscall.Stat_t)
	return stamp{
		attributes: attributes{info.Size(), info.ModTime().UnixNano(), info.Mode(), stat.Uid, stat.Gid},
		inode:      stat.Ino, links: uint64(stat.Nlink), changed: stat.Ctim.Nano(),
	}
}

// guard prepares isUntouched for a copy that no task has had since hb put it at path. It reports
// whether that was possible.
func (c *fileCopy) guard(w *watcher, path string) bool {
	if c.stamp.size >= minWatched {
		c.watch = w.add(path)
	}
	needsSum := c.watch == 0 && !c.hasSum
	if c.hasFlags && !needsSum {
		return true
	}
	f, err := os.OpenFile(path, readFlags, 0)
	if err != nil {
		c.unwatch(w)
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	if !c.hasFlags {
		c.flags = flagsOf(f)
		c.hasFlags = true
	}
	if !needsSum {
		return true
	}
	c.sum, err = checksum(f)
	c.hasSum = err == nil
	return c.hasSum
}

// unwatch removes the copy's watch. It reports whether there was one that has seen nothing.
func (c *fileCopy) unwatch(w *watcher) bool {
	watch := c.watch
	c.watch = 0
	return watch != 0 && w.remove(watch)
}

// isUntouched reports whether an open file is this copy, nothing has changed it since guard, and
// nobody else has it open. The caller then holds a lease on it. It may be called once for each guard.
func (c *fileCopy) isUntouched(w *watcher, f *os.File) bool {
	// The lease comes first: once it is granted, the kernel has reported every descriptor as closed.
	if setLease(f, unix.F_WRLCK) == nil && c.hasStamp(f) && c.hasContents(w, f) {
		return true
	}
	c.unwatch(w)
	_ = setLease(f, unix.F_UNLCK) // it may have none
	return false
}

func (c *fileCopy) hasContents(w *watcher, f *os.File) bool {
	if c.watch != 0 {
		return c.unwatch(w)
	}
	sum, err := checksum(f)
	return err == nil && c.hasSum && sum == c.sum
}

func (c *fileCopy) hasStamp(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && stampOf(info) == c.stamp && flagsOf(f) == c.flags
}

// flagsOf returns the flags of a file's inode, or 0 if its file system has none. A change to them
// causes no inotify event, and the time of change may be too coarse to show it.
func flagsOf(f *os.File) uint32 {
	flags, _ := unix.IoctlGetUint32(int(f.Fd()), unix.FS_IOC_GETFLAGS) // it returns 0 with an error
	return flags
}

// isIntactSpare reports whether the spare still exists, has an unchanged inode, and is open in no process.
func (c *fileCopy) isIntactSpare() bool {
	f, err := openAt(unix.AT_FDCWD, c.path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	return setLease(f, unix.F_WRLCK) == nil && c.hasStamp(f)
}

// setLease sets or removes a lease, which ends with the descriptor. If another process opens the
// file meanwhile, it waits, and this one gets SIGIO, which a Go program ignores.
func setLease(f *os.File, kind int) error {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, kind)
	return err
}

// holdsLease reports whether nobody has tried to open a file since it got its write lease.
func holdsLease(f *os.File) bool {
	kind, err := unix.FcntlInt(f.Fd(), unix.F_GETLEASE, 0)
	return err == nil && kind == unix.F_WRLCK
}

// isOpenElsewhere reports whether the kernel knows of another descriptor or a mapping of a file.
func isOpenElsewhere(f *os.File) bool {
	err := setLease(f, unix.F_WRLCK)
	if err == nil {
		_ = setLease(f, unix.F_UNLCK) // or else it ends with the descriptor
	}
	return err == unix.EAGAIN
}

// A buffer can hold the largest list of extended attributes, and the largest value of one.
type buffer [64 << 10]byte

var buffers = sync.Pool{New: func() any { return new(buffer) }}

// checksum returns a hash of the contents and the extended attributes of a file.
func checksum(f *os.File) (uint64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	contents, err := sparse.Scan(f, info).Sum64()
	if err != nil {
		return 0, err
	}
	hash := xxhash.NewWithSeed(contents)
	buf := buffers.Get().(*buffer)
	defer buffers.Put(buf)
	n, err := unix.Flistxattr(int(f.Fd()), buf[:])
	if err == unix.ENOTSUP {
		return hash.Sum64(), nil
	}
	if err != nil {
		return 0, err
	}
	for name := range strings.FieldsFuncSeq(string(buf[:n]), func(r rune) bool { return r == 0 }) {
		size, err := unix.Fgetxattr(int(f.Fd()), name, buf[:])
		if err != nil {
			return 0, err
		}
		_, _ = hash.WriteString(name) // a hash never fails
		_, _ = hash.Write(buf[:size])
	}
	return hash.Sum64(), nil
}

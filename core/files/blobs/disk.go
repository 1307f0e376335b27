package blobs

import (
	"os"
	"sync"

	"golang.org/x/sys/unix"

	"hb/core/files/space"
	"hb/core/linux/platform"
)

// Disk is a store's file system where that may be full, and forgets what was not synced when
// the power goes. Tests have one that does.
type Disk struct {
	// Space says how many bytes are free where a directory is, and of how many.
	Space func(dir string) (free, size int64, err error)
	// Write writes all bytes at a place of a file.
	Write func(file *os.File, b []byte, at int64) error
	// Sync makes last what a file has, or of a directory the names in it.
	Sync func(file *os.File) error
}

// thisDisk is the real one.
var thisDisk = Disk{
	Space: func(dir string) (free, size int64, err error) {
		u, err := space.Of(dir)
		return u.Free.Bytes, u.Total.Bytes, err
	},
	Write: func(file *os.File, b []byte, at int64) error {
		_, err := file.WriteAt(b, at)
		return err
	},
	Sync: (*os.File).Sync,
}

// allocate takes the blocks for a file of that size, so that other writers see them as used. It
// leaves the log's reserve, divided by divisor.
func (s *Store) allocate(file *os.File, size, divisor int64) error {
	s.allocating.Lock()
	defer s.allocating.Unlock()
	if err := s.roomToWrite(unallocated(file, size), divisor); err != nil || size <= PieceSize {
		return err
	}
	takeBlocks(file, 0, size)
	return nil
}

// takeBlocks allocates a part of a file. Not every file system can; a write tells if it is full.
func takeBlocks(file *os.File, offset, size int64) {
	_ = unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_KEEP_SIZE, offset, size)
}

// unallocated returns how many more bytes of the disk a file needs to reach that size.
func unallocated(file *os.File, size int64) int64 {
	var st unix.Stat_t
	if unix.Fstat(int(file.Fd()), &st) == nil {
		size -= 512 * st.Blocks
	}
	return max(0, size)
}

// A pieceWriter writes the pieces of one file. It is safe for concurrent use.
type pieceWriter struct {
	disk Disk
	mu   sync.Mutex // concurrent writers would spin on the file's lock in the kernel
}

func (w *pieceWriter) write(file *os.File, piece int, b []byte) error {
	w.mu.Lock()
	err := w.disk.Write(file, b, int64(piece)*PieceSize)
	w.mu.Unlock()
	if err != nil {
		return diskFault(err)
	}
	if piece%roomEvery == roomEvery-1 {
		platform.StartWriteback(file)
	}
	return nil
}

package spool

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// sumAttribute is the extended attribute in which a finished file of a spool has its length and
// CRC-32C. That takes no inode, and leaves the records as older releases read them.
const sumAttribute = "user.hb.crc32c"

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

func encodeSum(size int64, sum uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(size)), sum)
}

// closeFile stores the checksum of the present file, if there is one, and closes it.
func (s *Spool) closeFile() {
	if s.file == nil {
		return
	}
	_ = unix.Fsetxattr(int(s.file.Fd()), sumAttribute, encodeSum(s.size-s.start, s.sum), 0) // not every file system can
	_ = s.file.Close()
	s.file = nil
}

// ErrDamaged means that a file of a spool contradicts its checksum.
var ErrDamaged = errors.New("is damaged, so this node withholds the output in it")

// errShortened is what a reader gets in place of the end of a spool that has lost its last bytes.
var errShortened = errors.New("the rest of the output is no longer on this machine's disk")

// isShortened reports whether a finished file of this size was truncated. Without a stored length, only an
// empty file is known to be truncated, since a file is created for its first record.
func isShortened(path string, size int64) bool {
	stored := encodeSum(0, 0)
	if n, err := unix.Getxattr(path, sumAttribute, stored); err != nil || n != len(stored) {
		return size == 0
	}
	return uint64(size) < binary.BigEndian.Uint64(stored)
}

// verify returns ErrDamaged if a file contradicts its checksum. One that is only shorter passes:
// a power cut does that, and what is left can still be read.
func verify(path string, size int64) error {
	want := encodeSum(0, 0)
	if n, err := unix.Getxattr(path, sumAttribute, want); err != nil || n != len(want) || uint64(size) < binary.BigEndian.Uint64(want) {
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	sum := crc32.New(castagnoli())
	if _, err = io.Copy(sum, file); err == nil && !bytes.Equal(encodeSum(size, sum.Sum32()), want) {
		return fmt.Errorf("%s %w", path, ErrDamaged)
	}
	return err
}

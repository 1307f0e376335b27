package runnerd

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// sumAttribute is the extended attribute in which a finished file of a spool has its CRC-32C. That
// takes no inode, and leaves the records as older releases read them.
const sumAttribute = "user.hb.crc32c"

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

func closeWithSum(file *os.File, sum uint32) {
	_ = unix.Fsetxattr(int(file.Fd()), sumAttribute, binary.BigEndian.AppendUint32(nil, sum), 0) // not every file system can
	_ = file.Close()
}

// damaged reports whether a file has a checksum that its contents contradict.
func damaged(path string) bool {
	var want [crc32.Size]byte
	if n, err := unix.Getxattr(path, sumAttribute, want[:]); err != nil || n != len(want) {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false // it was dropped meanwhile
	}
	defer func() { _ = file.Close() }()
	sum := crc32.New(castagnoli())
	_, err = io.Copy(sum, file)
	return err != nil || sum.Sum32() != binary.BigEndian.Uint32(want[:])
}

package store

import (
	"hash"
	"hash/crc32"
	"io"
	"os"
)

// scrubEvery is after how many audits a segment is read back even though writes go on.
const scrubEvery = 50

// A scrubber finds changes to a segment that the store itself is writing. The modification time
// cannot show them, so it compares the file with a running checksum.
type scrubber struct {
	sum    hash.Hash32 // of the first length bytes; nil if they are not known
	length int64
	audits int // until the next scrub; 0 if nothing was written since the last
}

// add records a frame that was written to f at off.
func (s *scrubber) add(f File, off int64, frame []byte) {
	if s.sum == nil || s.length != off {
		s.sum = crc32.NewIEEE()
		if _, err := io.Copy(s.sum, io.NewSectionReader(f, 0, off)); err != nil {
			*s = scrubber{} // the next write tries again
			return
		}
	}
	s.sum.Write(frame)
	s.length = off + int64(len(frame))
	if s.audits == 0 {
		s.audits = scrubEvery
	}
}

// intact is called by each audit, and reports false if the file differs from what was written.
// It reads the file once writes have paused, or after scrubEvery audits.
func (s *scrubber) intact(path string, busy bool) bool {
	if s.audits == 0 {
		return true
	}
	if busy && s.audits > 1 {
		s.audits--
		return true
	}
	f, err := os.Open(path)
	if err != nil {
		return true // inspect reports a missing file; otherwise the next audit tries again
	}
	defer f.Close()
	s.audits = 0
	sum := crc32.NewIEEE()
	_, err = io.CopyN(sum, f, s.length)
	return err == nil && sum.Sum32() == s.sum.Sum32()
}

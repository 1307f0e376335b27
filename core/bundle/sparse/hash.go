package sparse

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// hashBlock is the unit in which a Hash leaves out zeros. Sums are stored, so it must not change.
const hashBlock = 4096

// A Hash computes a checksum of a file from the parts that have data. It hashes each block that
// is not all zeros together with its offset, so a hole and written zeros give the same sum.
type Hash struct {
	digest xxhash.Digest
	block  [hashBlock]byte // the block that is being filled
	offset int64           // of that block
}

// NewHash returns the Hash of a file of the given size that has only zeros so far.
func NewHash(size int64) *Hash {
	h := &Hash{}
	h.digest.Reset()
	h.writeNumber(size)
	return h
}

// WriteAt implements io.WriterAt, and never fails. The parts must come in order.
func (h *Hash) WriteAt(b []byte, offset int64) (int, error) {
	for rest := b; len(rest) > 0; {
		if start := offset - offset%hashBlock; start != h.offset {
			h.flush()
			h.offset = start
		}
		n := copy(h.block[offset-h.offset:], rest)
		rest = rest[n:]
		offset += int64(n)
	}
	return len(b), nil
}

// Sum64 returns the checksum. Nothing may be written afterwards.
func (h *Hash) Sum64() uint64 {
	h.flush()
	return h.digest.Sum64()
}

func (h *Hash) flush() {
	if h.block == [hashBlock]byte{} {
		return
	}
	h.writeNumber(h.offset)
	_, _ = h.digest.Write(h.block[:]) // a hash never fails
	clear(h.block[:])
}

func (h *Hash) writeNumber(n int64) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(n))
	_, _ = h.digest.Write(b[:]) // a hash never fails
}

// Sum64 returns the checksum that a Hash gives the file.
func (f *File) Sum64() (uint64, error) {
	h := NewHash(f.Size)
	err := f.WriteData(h)
	return h.Sum64(), err
}

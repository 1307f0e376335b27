package archive

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"sync"

	"hb/core"
)

// On a disk, each blockSize bytes of an archive, and the rest at its end, are followed by a CRC-32C.
// The sum also covers the attempt's fence and the number of the block, so that a block in the wrong
// place fails the check, too.
const (
	blockSize = 128 << 10
	sumSize   = 4
)

type blockBuffer = [blockSize + sumSize]byte

var buffers = sync.Pool{New: func() any { return new(blockBuffer) }}

// ErrDamaged is the error for a block that contradicts its checksum.
var ErrDamaged = errors.New("the copy is damaged on this member's disk")

func blockSum(fence core.Fence, block int64, data []byte) uint32 {
	var place [16]byte
	binary.BigEndian.PutUint64(place[:], uint64(fence))
	binary.BigEndian.PutUint64(place[8:], uint64(block))
	return crc32.Update(crc32.Checksum(place[:], castagnoli()), castagnoli(), data)
}

// Store writes the archive that r gives in the form that it has on a disk, one block to each Write.
func Store(w io.Writer, r io.Reader, fence core.Fence) error {
	buf := buffers.Get().(*blockBuffer)
	defer buffers.Put(buf)
	for block := int64(0); ; block++ {
		n, err := fill(r, buf[:blockSize])
		if err != nil || n == 0 {
			return err
		}
		binary.BigEndian.PutUint32(buf[n:], blockSum(fence, block, buf[:n]))
		if _, err := w.Write(buf[:n+sumSize]); err != nil || n < blockSize {
			return err
		}
	}
}

// StoredSize returns how many bytes Store writes for an archive of the given size.
func StoredSize(size int64) int64 { return size + (size+blockSize-1)/blockSize*sumSize }

// HasEnd reports whether so many stored bytes end as an archive does. It is a quick test for a file
// that was cut short. It also fails for the few archives whose magic number spans two blocks.
func HasEnd(r io.ReaderAt, stored int64) bool {
	var end [len(magic)]byte
	_, err := r.ReadAt(end[:], stored-sumSize-int64(len(magic)))
	return err == nil && string(end[:]) == magic
}

// fill reads until b is full or r has ended. Unlike io.ReadFull, it tells an orderly end from a
// stream that has broken off.
func fill(r io.Reader, b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var more int
		more, err = r.Read(b[n:])
		n += more
	}
	if err == io.EOF {
		err = nil
	}
	return n, err
}

// A File reads an archive that Store has written. It returns no byte that fails its check. It is not
// safe for concurrent use.
type File struct {
	r     io.ReaderAt
	fence core.Fence
	size  int64

	block  int64  // the number of the block in cached
	cached []byte // nil if there is none
	buf    []byte
}

// NewFile returns a File that reads so many stored bytes from r.
func NewFile(r io.ReaderAt, stored int64, fence core.Fence) *File {
	whole, rest := stored/(blockSize+sumSize), stored%(blockSize+sumSize)
	return &File{r: r, fence: fence, size: whole*blockSize + max(0, rest-sumSize)}
}

// Size returns the size of the archive.
func (f *File) Size() int64 { return f.size }

// ReadAt implements io.ReaderAt.
func (f *File) ReadAt(b []byte, offset int64) (n int, err error) {
	for n < len(b) {
		at := offset + int64(n)
		if at < 0 || at >= f.size {
			return n, io.EOF
		}
		if err := f.load(at / blockSize); err != nil {
			return n, err
		}
		n += copy(b[n:], f.cached[at%blockSize:])
	}
	return n, nil
}

// load reads and checks a block, unless it is cached.
func (f *File) load(block int64) error {
	if f.cached != nil && f.block == block {
		return nil
	}
	if f.buf == nil {
		f.buf = make([]byte, min(f.size, blockSize)+sumSize)
	}
	f.cached = nil
	length := min(blockSize, f.size-block*blockSize)
	stored := f.buf[:length+sumSize]
	n, err := f.r.ReadAt(stored, block*(blockSize+sumSize))
	if n < len(stored) && err != io.EOF {
		return err
	}
	data := stored[:length]
	if n < len(stored) || binary.BigEndian.Uint32(stored[length:]) != blockSum(f.fence, block, data) {
		return ErrDamaged
	}
	f.block, f.cached = block, data
	return nil
}

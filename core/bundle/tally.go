package bundle

import (
	"archive/tar"
	"fmt"
	"io"
	"math"

	"github.com/cespare/xxhash/v2"

	"hb/core/bundle/sparse"
)

// A Tally sums up the entries of some bundles. Unlike the size and the checksum of a bundle's bytes,
// its Length and Sum64 do not depend on where the files have holes, so they can tell later whether
// the files have changed. They are stored, so their definitions must not change.
type Tally struct {
	// Length is the size of all files with their holes, plus a block for each entry.
	Length int64
	// Holes is how many of these bytes the bundles leave out.
	Holes int64

	digest *xxhash.Digest
	file   *sparse.Hash // of the last entry, or nil
}

// NewTally returns an empty Tally.
func NewTally() *Tally { return &Tally{digest: xxhash.New()} }

// Pack is like the function Pack, and adds the entries to t, unless that is nil.
func (t *Tally) Pack(w io.Writer, items []Item) error {
	p := packer{w: w, buffer: make([]byte, copyBuffer), tally: t}
	return p.all(items)
}

// Size is like the function Size, and adds the entries without their contents to t, unless that is nil.
func (t *Tally) Size(items []Item) (int64, error) {
	p := packer{tally: t}
	err := p.all(items)
	return p.size, err
}

// Write adds bytes that are not part of a bundle to the checksum. It never fails.
func (t *Tally) Write(b []byte) (int, error) {
	t.endFile()
	return t.digest.Write(b)
}

// Sum64 returns the checksum of the entries' names, types, modes, times and contents. It lacks the
// contents if the bundles were only measured.
func (t *Tally) Sum64() uint64 {
	t.endFile()
	return t.digest.Sum64()
}

// add counts an entry, whose header has the size of the file with its holes. It does nothing if t is nil.
func (t *Tally) add(h *tar.Header, holes int64) {
	if t == nil {
		return
	}
	t.Length = addCapped(addCapped(t.Length, blockSize), h.Size)
	t.Holes = addCapped(t.Holes, holes)
	_, _ = fmt.Fprintf(t, "%c %x %x %o %d\n", h.Typeflag, h.Name, h.Linkname, h.Mode, h.ModTime.UnixNano()) // it never fails
	if h.Size > 0 {
		t.file = sparse.NewHash(h.Size)
	}
}

// addCapped adds two sizes. The sum stays far enough from an overflow that the sizes of real data can be added to it.
func addCapped(a, b int64) int64 {
	const limit = math.MaxInt64 / 2
	return min(a+min(b, limit), limit)
}

// tee returns a writer that passes a part of the last entry's contents on to w, and adds it to t unless that is nil.
func (t *Tally) tee(w io.Writer, offset int64) io.Writer {
	if t == nil || t.file == nil {
		return struct{ io.Writer }{w} // this hides ReadFrom, which would not use the packer's buffer
	}
	return io.MultiWriter(w, io.NewOffsetWriter(t.file, offset))
}

func (t *Tally) endFile() {
	if t.file != nil {
		_, _ = fmt.Fprintf(t.digest, "%x\n", t.file.Sum64()) // a hash never fails
		t.file = nil
	}
}

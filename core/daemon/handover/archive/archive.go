// Package archive is the format in which the results of one attempt travel to the members, and are
// kept there.
//
// An archive is a sequence of sections, followed by their index and a trailer:
//
//	output sections  the files of the attempt's spool, as they are
//	file sections    a bundle for each path that the task's --fetch names
//	index            a wire.ResultIndex
//	trailer          the size of the index, the CRC-32C of all bytes before it, and a magic number
//
// The index comes last, so that an archive can be sent while it is packed. On a disk it is cut into
// blocks with checksums of their own (file.go), so that any part of it can be read and checked.
//
// An archive may come from a worker, so nothing in it is trusted.
package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"

	"hb/core/wire"
)

const (
	magic       = "hbresult"
	trailerSize = 8 + len(magic)
	// maxIndex limits the size of an index, and maxSections the sections of each kind.
	maxIndex    = 1 << 20
	maxSections = 4096
)

// castagnoli returns the table, which package crc32 computes at the first call.
func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

// ErrMalformed is the error for bytes that are not an archive.
var ErrMalformed = errors.New("the archive of results is malformed")

// A Writer writes an archive. All output sections must come before the first file section.
type Writer struct {
	w     io.Writer
	index wire.ResultIndex
	size  *uint64 // of the current section
	sum   uint32
}

// NewWriter returns a Writer of an archive whose bundles leave out what matches exclude.
func NewWriter(w io.Writer, exclude []string) *Writer {
	return &Writer{w: w, index: wire.ResultIndex{Exclude: exclude}}
}

// BeginOutput begins a section with the records of a spool from the offset start on. At is the
// number of bytes that the attempt had printed before them.
func (w *Writer) BeginOutput(start, at int64) {
	section := &wire.OutputSection{Start: uint64(start), At: uint64(at)}
	w.index.Output = append(w.index.Output, section)
	w.size = &section.Size
}

// BeginFiles begins a section with the bundle of a path. If nothing is written to it, it says that
// the attempt has left nothing there.
func (w *Writer) BeginFiles(path, pattern string) {
	section := &wire.FileSection{Path: []byte(path), Pattern: []byte(pattern)}
	w.index.Files = append(w.index.Files, section)
	w.size = &section.Size
}

// Write adds bytes to the current section.
func (w *Writer) Write(b []byte) (int, error) {
	n, err := w.w.Write(b)
	*w.size += uint64(n)
	w.sum = crc32.Update(w.sum, castagnoli(), b[:n])
	return n, err
}

// Skip counts n bytes for the current section without writing them. What the Writer writes is then
// of use only for its length.
func (w *Writer) Skip(n int64) { *w.size += uint64(n) }

// Close writes the index and the trailer. It fails if no reader would accept the index.
func (w *Writer) Close() error {
	index := wire.Marshal(&w.index)
	if _, err := decodeIndex(index); err != nil {
		return errors.New("--fetch names too many paths, or too long ones")
	}
	sum := crc32.Update(w.sum, castagnoli(), index)
	end := binary.BigEndian.AppendUint32(index, uint32(len(index)))
	end = binary.BigEndian.AppendUint32(end, sum)
	_, err := w.w.Write(append(end, magic...))
	return err
}

// An Extent is a range of bytes in an archive.
type Extent struct{ Offset, Size int64 }

// Output is a section with records of a spool.
type Output struct {
	Extent
	Start int64 // the offset of its first record in the spool
	At    int64 // the bytes of output before that record
}

// Files is a section with a bundle. Its size is 0 if the attempt has left nothing at Path.
type Files struct {
	Extent
	Path, Pattern string
}

// An Index says where the sections of an archive are.
type Index struct {
	Output  []Output // sorted by Start
	Files   []Files
	Exclude []string
}

// ReadIndex reads and checks the index of an archive of the given size.
func ReadIndex(r io.ReaderAt, size int64) (*Index, error) {
	end := size - int64(trailerSize)
	if end < 0 {
		return nil, ErrMalformed
	}
	trailer := make([]byte, trailerSize)
	if _, err := r.ReadAt(trailer, end); err != nil {
		return nil, err
	}
	length := int64(binary.BigEndian.Uint32(trailer))
	if !bytes.HasSuffix(trailer, []byte(magic)) || length > min(end, maxIndex) {
		return nil, ErrMalformed
	}
	encoded := make([]byte, length)
	if _, err := r.ReadAt(encoded, end-length); err != nil {
		return nil, err
	}
	stored, err := decodeIndex(encoded)
	if err != nil {
		return nil, err
	}
	return locate(stored, end-length)
}

func decodeIndex(b []byte) (*wire.ResultIndex, error) {
	if len(b) > maxIndex {
		return nil, ErrMalformed
	}
	index := &wire.ResultIndex{}
	if err := wire.Unmarshal(b, index); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrMalformed, err)
	}
	if max(len(index.Output), len(index.Files), len(index.Exclude)) > maxSections {
		return nil, ErrMalformed
	}
	return index, nil
}

// locate returns the index of sections that must fill exactly total bytes.
func locate(stored *wire.ResultIndex, total int64) (*Index, error) {
	const maxOffset = 1 << 62
	index := &Index{Exclude: stored.Exclude}
	var offset, spoolEnd int64
	for _, s := range stored.Output {
		if s.Size > uint64(total-offset) || s.Start < uint64(spoolEnd) || max(s.Start, s.At) > maxOffset {
			return nil, ErrMalformed
		}
		index.Output = append(index.Output, Output{Extent{offset, int64(s.Size)}, int64(s.Start), int64(s.At)})
		offset += int64(s.Size)
		spoolEnd = int64(s.Start + s.Size)
	}
	for _, s := range stored.Files {
		path := string(s.Path)
		if s.Size > uint64(total-offset) || !filepath.IsLocal(path) || filepath.Clean(path) != path {
			return nil, ErrMalformed
		}
		index.Files = append(index.Files, Files{Extent{offset, int64(s.Size)}, path, string(s.Pattern)})
		offset += int64(s.Size)
	}
	if offset != total {
		return nil, ErrMalformed
	}
	return index, nil
}

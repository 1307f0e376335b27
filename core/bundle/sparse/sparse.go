// Package sparse reads, compares and hashes files without reading their holes.
//
// Holes are not a property of a file's contents. On ext4 and XFS, a preallocated range counts as
// data only while it is in the page cache, and other file systems turn zeros into holes when they
// write them. So two equal files may have different holes, and so may one file at two times. The
// results of Equal and Hash do not depend on them.
package sparse

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sort"
	"syscall"

	"hb/core/linux/platform"
)

// bufferSize is how much is read at a time.
const bufferSize = 64 << 10

// An Extent is a range of bytes in a file.
type Extent struct{ Offset, Length int64 }

// End returns the offset of the first byte behind the extent.
func (e Extent) End() int64 { return e.Offset + e.Length }

// A File is an open regular file, with the places at which it had data when it was scanned.
type File struct {
	file *os.File
	Size int64
	Data []Extent // in order, and none is empty
}

// Scan finds the data of the file that info describes. Where the file system does not tell, all
// of it counts as data. Scan leaves the file's offset as it was.
func Scan(file *os.File, info fs.FileInfo) *File {
	f := &File{file: file, Size: info.Size()}
	if f.Size == 0 {
		return f
	}
	f.Data = []Extent{{0, f.Size}}
	if platform.Stat(info).Blocks*512 >= f.Size {
		return f
	}
	offset, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return f
	}
	if data, err := seekData(file, f.Size); err == nil {
		f.Data = data
	}
	_, _ = file.Seek(offset, io.SeekStart) // the same call has just worked
	return f
}

// seekData asks the kernel where the first size bytes of a file have data.
func seekData(file *os.File, size int64) ([]Extent, error) {
	var data []Extent
	for end := int64(0); end < size; {
		start, err := file.Seek(end, platform.SeekData)
		if errors.Is(err, syscall.ENXIO) || err == nil && start >= size { // the rest is a hole
			break
		}
		if err != nil {
			return nil, err
		}
		if start < end {
			return nil, errors.ErrUnsupported
		}
		end, err = file.Seek(start, platform.SeekHole)
		if err != nil {
			return nil, err
		}
		// The range may have become a hole between the two calls.
		end = min(max(end, start+1), size)
		data = append(data, Extent{start, end - start})
	}
	return data, nil
}

// Holes returns how many bytes of the file are in holes.
func (f *File) Holes() int64 {
	holes := f.Size
	for _, e := range f.Data {
		holes -= e.Length
	}
	return holes
}

// dataIn returns the parts of a range that have data.
func (f *File) dataIn(r Extent) []Extent {
	var parts []Extent
	first := sort.Search(len(f.Data), func(i int) bool { return f.Data[i].End() > r.Offset })
	for _, e := range f.Data[first:] {
		if e.Offset >= r.End() {
			break
		}
		start := max(e.Offset, r.Offset)
		parts = append(parts, Extent{start, min(e.End(), r.End()) - start})
	}
	return parts
}

// ReadAt implements io.ReaderAt. It fills in the zeros of holes without reading them.
func (f *File) ReadAt(b []byte, offset int64) (int, error) {
	n := max(0, min(int64(len(b)), f.Size-offset))
	filled := int64(0)
	for _, e := range f.dataIn(Extent{offset, n}) {
		start := e.Offset - offset
		clear(b[filled:start])
		filled = start + e.Length
		if read, err := f.file.ReadAt(b[start:filled], e.Offset); err != nil {
			return int(start) + read, err
		}
	}
	clear(b[filled:n])
	if n < int64(len(b)) {
		return int(n), io.EOF
	}
	return int(n), nil
}

// IsZero reports whether a range of the file can be read and has only zeros.
func (f *File) IsZero(r Extent) bool {
	return equalIn(context.Background(), f, &File{Size: f.Size}, f.dataIn(r))
}

// Equal reports whether two files can be read and have the same contents. It reports false once ctx is done.
func Equal(ctx context.Context, a, b *File) bool {
	return a.Size == b.Size && equalIn(ctx, a, b, union(a.Data, b.Data))
}

// equalIn compares some ranges of two files.
func equalIn(ctx context.Context, a, b *File, ranges []Extent) bool {
	var ofA, ofB []byte
	for _, r := range ranges {
		for at := r.Offset; at < r.End(); at += bufferSize {
			n := int(min(bufferSize, r.End()-at))
			ofA = slices.Grow(ofA[:0], n)[:n]
			ofB = slices.Grow(ofB[:0], n)[:n]
			_, errA := a.ReadAt(ofA, at)
			_, errB := b.ReadAt(ofB, at)
			if cmp.Or(errA, errB, ctx.Err()) != nil || !bytes.Equal(ofA, ofB) {
				return false
			}
		}
	}
	return true
}

// union returns the ranges that are in a or in b, in order.
func union(a, b []Extent) []Extent {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y Extent) int { return cmp.Compare(x.Offset, y.Offset) })
	var merged []Extent
	for _, e := range all {
		if n := len(merged); n > 0 && e.Offset <= merged[n-1].End() {
			merged[n-1].Length = max(merged[n-1].Length, e.End()-merged[n-1].Offset)
		} else {
			merged = append(merged, e)
		}
	}
	return merged
}

// WriteData writes the data of the file to w, each part at its offset and in order.
func (f *File) WriteData(w io.WriterAt) error {
	buffer := make([]byte, min(f.Size, bufferSize))
	for _, e := range f.Data {
		n, err := io.CopyBuffer(io.NewOffsetWriter(w, e.Offset), io.NewSectionReader(f.file, e.Offset, e.Length), buffer)
		if err != nil {
			return err
		}
		if n < e.Length {
			return io.ErrUnexpectedEOF
		}
	}
	return nil
}

// Copy copies a regular file to an empty one, and keeps its holes.
func Copy(to, from *os.File) error {
	info, err := from.Stat()
	if err != nil {
		return err
	}
	if err := Scan(from, info).WriteData(to); err != nil {
		return err
	}
	return to.Truncate(info.Size())
}

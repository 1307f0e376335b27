package bundle

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hb/core/bundle/sparse"
)

// A sparse file travels in GNU tar's format 1.0: its contents are a list of where it has
// data, and then only those. The list is the number of parts, and an offset and a length
// for each, every number on its own line, filled up to a whole block.
//
// archive/tar cannot write that, and would read a hole of a terabyte as so many zeros. So
// the format's version is written as 01.0, which is the same to GNU tar: archive/tar does
// not know it, and leaves the contents as they are.

// maxExtents bounds the list. Of a file with more parts, the smallest holes are sent as zeros.
const maxExtents = 10000

const (
	sparseMajor = "GNU.sparse.major"
	sparseSize  = "GNU.sparse.realsize"
	hbMajor     = "01"
)

// dataOf returns the list with which a file is sent, or nil for a file without holes. The last
// extent is empty if the file ends in a hole.
func dataOf(f *sparse.File) []sparse.Extent {
	if f.Holes() == 0 {
		return nil
	}
	data := slices.Clone(f.Data)
	if len(data) == 0 || data[len(data)-1].End() < f.Size {
		data = append(data, sparse.Extent{Offset: f.Size})
	}
	if len(data) <= maxExtents {
		return data
	}
	// Only the sparse.Extents behind the largest holes begin a part.
	holeBefore := func(i int) int64 { return data[i].Offset - data[i-1].End() }
	var starts []int
	for i := 1; i < len(data); i++ {
		starts = append(starts, i)
	}
	slices.SortStableFunc(starts, func(a, b int) int { return cmp.Compare(holeBefore(b), holeBefore(a)) })
	starts = append(starts[:maxExtents-1], len(data))
	slices.Sort(starts)
	var parts []sparse.Extent
	offset := data[0].Offset
	for _, next := range starts {
		parts = append(parts, sparse.Extent{Offset: offset, Length: data[next-1].End() - offset})
		if next < len(data) {
			offset = data[next].Offset
		}
	}
	return parts
}

// listFor is like dataOf for the entry called name. A Layout repeats the list of its first pass as long as
// that covers the file's contents, because holes may have come or gone without any change to the file.
func (p *packer) listFor(name string, f *sparse.File) []sparse.Extent {
	if list := p.lists[name]; p.limited && covers(list, f) {
		return list
	}
	list := dataOf(f)
	if list != nil && p.records && !p.limited {
		p.lists[name] = list
	}
	return list
}

// covers reports whether a list ends where a file does, and the file has only zeros between its
// parts. A nil list stands for the whole file.
func covers(list []sparse.Extent, f *sparse.File) bool {
	end := int64(0)
	for _, e := range list {
		if !f.IsZero(sparse.Extent{Offset: end, Length: e.Offset - end}) {
			return false
		}
		end = e.End()
	}
	return list == nil || end == f.Size
}

// sparse packs a file that has data only here and there.
func (p *packer) sparse(f *sparse.File, h *tar.Header, data []sparse.Extent) error {
	list := strconv.AppendInt(nil, int64(len(data)), 10)
	list = append(list, '\n')
	p.tally.add(h, f.Holes())
	size := h.Size
	h.Size = 0
	for _, e := range data {
		list = fmt.Appendf(list, "%d\n%d\n", e.Offset, e.Length)
		h.Size += e.Length
	}
	list = append(list, make([]byte, padding(int64(len(list))))...)
	h.Size += int64(len(list))
	if err := p.sparseHeader(h, size); err != nil {
		return err
	}
	if err := p.write(list); err != nil {
		return err
	}
	return p.contents(f, data)
}

// sparseHeader writes the header of a file that has this size with its holes.
func (p *packer) sparseHeader(h *tar.Header, size int64) error {
	// archive/tar drops records called GNU.sparse: they get that name afterwards. They
	// stand before all others, behind the block that announces them.
	others := h.PAXRecords
	h.PAXRecords = map[string]string{"HB_.sparse.major": hbMajor, "HB_.sparse.minor": "0", "HB_.sparse.realsize": strconv.FormatInt(size, 10)}
	maps.Copy(h.PAXRecords, others)
	b, err := p.encode(h)
	if err != nil {
		return err
	}
	records := bytes.Replace(b[blockSize:], []byte(" HB_.sparse."), []byte(" GNU.sparse."), 3)
	return p.write(append(b[:blockSize:blockSize], records...))
}

// isSparse reports whether an entry holds a list and data. Known is false for the formats
// that Pack does not write, which would be read with their holes as zeros.
func isSparse(h *tar.Header) (is, known bool) {
	if h.Typeflag == tar.TypeGNUSparse {
		return true, false
	}
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true, h.PAXRecords[sparseMajor] == hbMajor
		}
	}
	return false, true
}

// errList is that of a list which does not fit its file.
var errList = errors.New("its list of holes is damaged")

// writeSparse writes what an entry of a sparse file holds, and leaves its holes out.
func writeSparse(f File, h *tar.Header, contents io.Reader) error {
	return parts(h, contents, f.Truncate, func(e sparse.Extent, data io.Reader) error {
		n, err := io.Copy(io.NewOffsetWriter(f, e.Offset), data)
		if err == nil && n < e.Length {
			err = errList
		}
		return err
	})
}

// expand writes the same with zeros for the holes.
func expand(w io.Writer, h *tar.Header, contents io.Reader) error {
	written, size := int64(0), int64(0)
	err := parts(h, contents, func(n int64) error { size = n; return nil }, func(e sparse.Extent, data io.Reader) error {
		n, err := io.Copy(w, io.MultiReader(io.LimitReader(zeros{}, e.Offset-written), data))
		if written += n; err == nil && written < e.Offset+e.Length {
			err = errList
		}
		return err
	})
	if err == nil {
		_, err = io.CopyN(w, zeros{}, size-written)
	}
	return err
}

type zeros struct{}

// Read gives zeros.
func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// parts calls the first function with the size of a sparse file, and the other for each
// part that has data.
func parts(h *tar.Header, contents io.Reader, sized func(int64) error, part func(sparse.Extent, io.Reader) error) error {
	size, err := strconv.ParseInt(h.PAXRecords[sparseSize], 10, 64)
	if err != nil || size < 0 {
		return errList
	}
	in := bufio.NewReader(contents)
	data, err := readList(in, size)
	if err != nil {
		return err
	}
	if err := sized(size); err != nil {
		return err
	}
	for _, e := range data {
		if err := part(e, io.LimitReader(in, e.Length)); err != nil {
			return err
		}
	}
	if _, err := in.ReadByte(); err != io.EOF {
		return errList
	}
	return nil
}

// readList reads the list of a file's data: in order, and within its size.
func readList(in *bufio.Reader, size int64) (data []sparse.Extent, err error) {
	read := int64(0)
	number := func(most int64) int64 {
		line, e := in.ReadSlice('\n')
		read += int64(len(line))
		n, bad := strconv.ParseInt(strings.TrimSuffix(string(line), "\n"), 10, 64)
		if err == nil && (e != nil || bad != nil || n < 0 || n > most) {
			err = errList
		}
		return n
	}
	end := int64(0)
	for range number(maxExtents) {
		e := sparse.Extent{Offset: number(size)}
		e.Length = number(size - e.Offset)
		if err == nil && e.Offset < end {
			err = errList
		}
		if err != nil {
			return nil, err
		}
		end = e.Offset + e.Length
		data = append(data, e)
	}
	if err == nil {
		_, err = in.Discard(int(padding(read)))
	}
	return data, err
}

package bundle

import (
	"archive/tar"
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strconv"
	"strings"
	"syscall"

	"hb/core/linux/platform"
)

// A sparse file travels in GNU tar's format 1.0: its contents are a list of where it has
// data, and then only those. The list is the number of parts, and an offset and a length
// for each, every number on its own line, filled up to a whole block.
//
// archive/tar cannot write that, and would read a hole of a terabyte as so many zeros. So
// the format's version is written as 01.0, which is the same to GNU tar: archive/tar does
// not know it, and leaves the contents as they are.

// extent is a part of a file that has data.
type extent struct{ offset, length int64 }

// maxExtents bounds the list: what lies behind so many parts is sent with its holes.
const maxExtents = 10000

const (
	sparseMajor = "GNU.sparse.major"
	sparseSize  = "GNU.sparse.realsize"
	hbMajor     = "01"
)

// dataOf lists where a sparse file has data. It gives nil for a file without holes. The
// last extent may be empty: the file ends there.
func dataOf(f *os.File, stat *platform.Inode) (data []extent) {
	if stat.Blocks*512 >= stat.Size {
		return nil
	}
	for end := int64(0); end < stat.Size; {
		start, err := f.Seek(end, platform.SeekData)
		switch {
		case errors.Is(err, syscall.ENXIO): // there is only a hole
			return append(data, extent{stat.Size, 0})
		case err != nil:
			return nil
		}
		if end, err = f.Seek(start, platform.SeekHole); err != nil || len(data) == maxExtents-1 {
			end = stat.Size
		}
		end = min(end, stat.Size)
		data = append(data, extent{start, end - start})
	}
	if data[0] == (extent{0, stat.Size}) {
		return nil
	}
	return data
}

// CopyFile copies a regular file to an empty one, and keeps its holes.
func CopyFile(to, from *os.File) error {
	info, err := from.Stat()
	if err != nil {
		return err
	}
	data := dataOf(from, platform.Stat(info))
	if data == nil {
		data = []extent{{0, info.Size()}}
	}
	for _, e := range data {
		_, err := io.Copy(io.NewOffsetWriter(to, e.offset), io.NewSectionReader(from, e.offset, e.length))
		if err != nil {
			return err
		}
	}
	return to.Truncate(info.Size())
}

// sparse packs a file that has data only here and there.
func (p *packer) sparse(f *os.File, h *tar.Header, data []extent) error {
	list := strconv.AppendInt(nil, int64(len(data)), 10)
	list = append(list, '\n')
	size := h.Size
	h.Size = 0
	for _, e := range data {
		list = fmt.Appendf(list, "%d\n%d\n", e.offset, e.length)
		h.Size += e.length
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
	return parts(h, contents, f.Truncate, func(e extent, data io.Reader) error {
		n, err := io.Copy(io.NewOffsetWriter(f, e.offset), data)
		if err == nil && n < e.length {
			err = errList
		}
		return err
	})
}

// expand writes the same with zeros for the holes.
func expand(w io.Writer, h *tar.Header, contents io.Reader) error {
	written, size := int64(0), int64(0)
	err := parts(h, contents, func(n int64) error { size = n; return nil }, func(e extent, data io.Reader) error {
		n, err := io.Copy(w, io.MultiReader(io.LimitReader(zeros{}, e.offset-written), data))
		if written += n; err == nil && written < e.offset+e.length {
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
func parts(h *tar.Header, contents io.Reader, sized func(int64) error, part func(extent, io.Reader) error) error {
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
		if err := part(e, io.LimitReader(in, e.length)); err != nil {
			return err
		}
	}
	if _, err := in.ReadByte(); err != io.EOF {
		return errList
	}
	return nil
}

// readList reads the list of a file's data: in order, and within its size.
func readList(in *bufio.Reader, size int64) (data []extent, err error) {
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
		e := extent{offset: number(size)}
		e.length = number(size - e.offset)
		if err == nil && e.offset < end {
			err = errList
		}
		if err != nil {
			return nil, err
		}
		end = e.offset + e.length
		data = append(data, e)
	}
	if err == nil {
		_, err = in.Discard(int(padding(read)))
	}
	return data, err
}

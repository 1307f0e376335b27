package bundle

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"maps"
	"slices"

	"hb/core"
	"hb/core/bundle/sparse"
)

// voidNote is the note in a voided bundle. It names no file, because all users can read why a task has failed.
const voidNote = "a file changed while hb sent it"

// ErrVoided is the error with which Unpack refuses a bundle that Layout.PackOrVoid has voided.
var ErrVoided = core.Faultf(core.CodeBadInput, voidNote)

// A Layout is the result of a first pass over some items. It lets a caller announce the size
// of a bundle, and the positions of further bundles behind it, before it reads any contents.
type Layout struct {
	// Size is how many bytes Pack and PackOrVoid write.
	Size int64

	items   []Item
	files   []fileSize
	lists   map[string][]sparse.Extent // see packer
	changed error                      // a file has changed during the first pass
}

// A fileSize has the path of an entry as the user knows it. The size is 0 unless it is a regular file.
type fileSize struct {
	path string
	size int64
}

// A FileError says that a file cannot be packed.
type FileError struct {
	Path string
	Err  error
}

// Error returns the message of Err, which names the file.
func (e *FileError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *FileError) Unwrap() error { return e.Err }

// ErrChanged matches the error of a file that has changed or disappeared while hb packed it.
var ErrChanged = errors.New("the files have changed")

// A changeError is a fault that matches ErrChanged.
type changeError struct{ *core.Fault }

// Unwrap returns the fault and ErrChanged.
func (e changeError) Unwrap() []error { return []error{e.Fault, ErrChanged} }

// Measure returns the layout of items. Its error is a *FileError. A file that changes meanwhile is
// no error here: Pack and PackOrVoid report it.
func Measure(items []Item) (*Layout, error) {
	p := packer{records: true, lists: map[string][]sparse.Extent{}}
	err := p.all(items)
	switch {
	case errors.Is(err, ErrChanged):
		return &Layout{Size: End, items: items, changed: &FileError{p.current, err}}, nil
	case err != nil:
		return nil, &FileError{p.current, err}
	}
	return &Layout{Size: p.size, items: items, files: p.files, lists: p.lists}, nil
}

// Pack writes the bundle. If that would not have the measured size, or a file changes while it is
// read, Pack returns an error that matches ErrChanged. It never writes more than l.Size bytes.
func (l *Layout) Pack(w io.Writer) error {
	p := l.newPacker(w)
	if err := l.packEntries(p); err != nil {
		return err
	}
	return p.write(make([]byte, End))
}

// PackOrVoid is like Pack, but if a file has changed, it voids the bundle: it fills the rest of
// l.Size so that Unpack refuses the bundle, and returns the paths of the changed files.
// Any change in the size of a file counts, even if the bundle would keep its size.
func (l *Layout) PackOrVoid(w io.Writer) (changed []string, err error) {
	out := &countingWriter{w: w}
	p := l.newPacker(out)
	err = l.packEntries(p)
	switch {
	case err == nil && slices.Equal(p.files, l.files):
		return nil, p.write(make([]byte, End))
	case err == nil:
		changed = differences(l.files, p.files)
	case errors.Is(err, ErrChanged):
		changed = l.Changed(err)
	default:
		return nil, err
	}
	return changed, l.void(out, p.entryEnd)
}

func (l *Layout) newPacker(w io.Writer) *packer {
	return &packer{w: w, buffer: make([]byte, min(l.Size, copyBuffer)), limited: true, limit: l.Size - End, records: true, lists: l.lists}
}

// packEntries writes the entries of the bundle, but not the blocks that mark its end.
func (l *Layout) packEntries(p *packer) error {
	if l.changed != nil {
		return l.changed
	}
	err := p.entries(l.items)
	switch {
	case err == errResized, err == nil && p.size != p.limit:
		return errResized
	case errors.Is(err, ErrChanged):
		return &FileError{p.current, err}
	}
	return err
}

// errResized says that a bundle no longer has its measured size. It does not say which file is the cause.
var errResized error = changeError{core.Faultf(core.CodeBadInput, "the files changed while hb sent them")}

// Changed measures the items again, and returns the sorted paths of the files that are new, gone, or
// of another size. The cause is an error of Pack, or nil. With a cause, the result is never empty.
func (l *Layout) Changed(cause error) []string {
	var paths []string
	if file, ok := errors.AsType[*FileError](cause); ok {
		paths = append(paths, file.Path)
	}
	now, err := Measure(l.items)
	if err == nil && now.changed == nil && l.changed == nil {
		paths = append(paths, differences(l.files, now.files)...)
	}
	if len(paths) == 0 && cause != nil { // the file has its old size again
		for _, item := range l.items {
			paths = append(paths, item.Path)
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return path == "" })
}

// differences returns the sorted paths that only one of two lists has, or that have two sizes.
func differences(before, after []fileSize) []string {
	count := map[fileSize]int{}
	for _, file := range before {
		count[file]++
	}
	for _, file := range after {
		count[file]--
	}
	paths := map[string]bool{}
	for file, n := range count {
		if n != 0 {
			paths[file.path] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

// void completes the entry that ends at entryEnd, and writes voidNote in the room for
// the bundle's end. Instead of zeros, which would end the archive, bytes follow that no tar accepts.
func (l *Layout) void(out *countingWriter, entryEnd int64) error {
	if err := out.fill(0, entryEnd); err != nil {
		return err
	}
	p := packer{w: out}
	note := map[string]string{commentKey: skippedComment + voidNote}
	if err := p.header(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: note}); err != nil {
		return err
	}
	return out.fill('#', l.Size)
}

// A countingWriter counts the bytes that it has written to w.
type countingWriter struct {
	w io.Writer
	n int64
}

// Write implements io.Writer.
func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

// fill writes the byte b until c has written end bytes in all.
func (c *countingWriter) fill(b byte, end int64) error {
	block := bytes.Repeat([]byte{b}, BufferSize)
	for c.n < end {
		if _, err := c.Write(block[:min(BufferSize, end-c.n)]); err != nil {
			return err
		}
	}
	return nil
}

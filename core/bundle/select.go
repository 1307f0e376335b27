package bundle

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"hb/core"
)

// This file makes the bundle of one path in a task's directory from the bundles of other paths, when
// the directory itself is gone.

// A Part is the bundle of a path in a task's directory.
type Part struct {
	Path   string // clean; "." is the whole directory
	Filter Filter // with which it was packed
	Open   func() (io.ReadCloser, error)
}

// Covers reports whether the part has all that lay at a path, apart from what its filter excludes
// below that path.
func (p Part) Covers(name string) bool {
	if !isWithin(name, p.Path) {
		return false
	}
	takes, _ := p.Filter.Takes(p.Path, name)
	return takes
}

// Overlaps reports whether the part may have something at a path or below it.
func (p Part) Overlaps(name string) bool {
	if !isWithin(name, p.Path) {
		return isWithin(p.Path, name)
	}
	_, below := p.Filter.Takes(p.Path, name)
	return below
}

// isWithin reports whether a clean path is dir, or lies below it.
func isWithin(name, dir string) bool {
	return dir == "." || name == dir || strings.HasPrefix(name, dir+"/")
}

// A Selection says what Select takes.
type Selection struct {
	Path   string // clean
	Filter Filter
	Skip   bool // as in Results
	// Warning, unless empty, is put into the bundle as a note.
	Warning string
}

// ErrNotSelected is the error of Select if the parts have nothing at the path. It has written nothing then.
var ErrNotSelected = errors.New("no part has that path")

// Select writes the bundle that Pack would have written for a path, as far as the parts have its files.
// It trusts none of their contents.
func Select(w io.Writer, parts []Part, s Selection) error {
	x := &selector{Selection: s, packer: packer{w: w, buffer: make([]byte, BufferSize)}}
	x.packer.Results = &Results{Skip: s.Skip}
	for i, part := range parts {
		if !part.Overlaps(s.Path) {
			continue
		}
		x.part, x.earlier = part, parts[:i]
		if err := x.addPart(); err != nil {
			return err
		}
	}
	if !x.found {
		return ErrNotSelected
	}
	return x.packer.write(make([]byte, End))
}

type selector struct {
	Selection
	packer  packer
	part    Part   // that is being read
	earlier []Part // those before it
	found   bool   // something lies at the path
}

func (x *selector) addPart() error {
	r, err := x.part.Open()
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	if x.part.Path == x.Path {       // the directory itself has no entry if it is "."
		if err := x.markFound(); err != nil {
			return err
		}
	}
	return Walk(r, x.addEntry)
}

// markFound notes that something lies at the path, and writes the warning before the first entry.
func (x *selector) markFound() error {
	if x.found {
		return nil
	}
	x.found = true
	if x.Warning == "" || !x.Skip {
		return nil
	}
	return x.packer.header(&tar.Header{Typeflag: tar.TypeXGlobalHeader, PAXRecords: map[string]string{commentKey: warningComment + x.Warning}})
}

// refuse notes in the bundle that a file is left out, or returns that as an error.
func (x *selector) refuse(format string, args ...any) error {
	if err := x.markFound(); err != nil {
		return err
	}
	return x.packer.refuse(core.Faultf(core.CodeBadInput, format, args...))
}

// pathOf returns the path in the task's directory of a name in the current part.
func (x *selector) pathOf(name string) (string, error) {
	base := path.Base(x.part.Path)
	if !isWithin(name, base) {
		return "", core.Faultf(core.CodeBadInput, "the copy of %s has the file %s", x.part.Path, name)
	}
	return path.Join(path.Dir(x.part.Path), name), nil
}

// nameOf returns the name in the new bundle of a path that is selected.
func (x *selector) nameOf(at string) string {
	if dir := path.Dir(x.Path); dir != "." {
		return strings.TrimPrefix(at, dir+"/")
	}
	return at
}

// selects reports whether a path belongs in the new bundle.
func (x *selector) selects(at string, isDir bool) bool {
	if !isWithin(at, x.Path) {
		return false
	}
	takes, below := x.Filter.Takes(x.Path, at)
	return takes || isDir && below || at == x.Path
}

func (x *selector) addEntry(e *Entry) error {
	if e.Warning != "" {
		return nil // it is about another filter
	}
	if e.Skipped != "" {
		if isWithin(x.part.Path, x.Path) || strings.Contains(e.Skipped, x.Path) { // a note has the path only in its text
			return x.refuse("%s", e.Skipped)
		}
		return nil
	}
	at, err := x.pathOf(e.Name)
	if err != nil {
		return err
	}
	if e.Link != "" && at != x.Path && isWithin(x.Path, at) {
		return x.refuse("%s is a link to %s, which the copy on the members does not follow", at, e.Link)
	}
	repeated := slices.ContainsFunc(x.earlier, func(p Part) bool { return p.Covers(at) })
	if repeated || !x.selects(at, e.Mode.IsDir()) {
		return nil
	}
	if err := x.markFound(); err != nil {
		return err
	}
	return x.copyEntry(e, at)
}

// copyEntry writes an entry under its new name.
func (x *selector) copyEntry(e *Entry, at string) error {
	h := &tar.Header{Typeflag: e.header.Typeflag, Name: x.nameOf(at), Mode: e.header.Mode, ModTime: e.Modified}
	if comment, ok := e.header.PAXRecords[commentKey]; ok {
		h.PAXRecords = map[string]string{commentKey: comment}
	}
	switch {
	case e.Mode.IsDir():
		h.Name += "/"
	case e.Mode.Type() == fs.ModeSymlink:
		if at == x.Path || LeadsOut(h.Name, e.Link) {
			return x.refuse("%s is a link to %s, which may lead out of the fetched path", at, e.Link)
		}
		h.Linkname = e.Link
	case e.SameAs != "":
		first, err := x.pathOf(e.SameAs)
		if err != nil {
			return err
		}
		if !x.selects(first, false) {
			return x.refuse("%s is another name of %s, under which the members keep it", at, first)
		}
		h.Linkname = x.nameOf(first)
	default:
		return x.copyFile(e, h)
	}
	return x.packer.header(h)
}

// copyFile writes a regular file. The contents of a sparse one stay as they are, with their list of holes.
func (x *selector) copyFile(e *Entry, h *tar.Header) (err error) {
	h.Size = e.Size()
	if sparse, _ := isSparse(e.header); sparse {
		size, _ := strconv.ParseInt(e.header.PAXRecords[sparseSize], 10, 64) // the reader checks it against the list
		err = x.packer.sparseHeader(h, size)
	} else {
		err = x.packer.header(h)
	}
	if err != nil {
		return err
	}
	if _, err := io.CopyBuffer(struct{ io.Writer }{x.packer.w}, e.contents, x.packer.buffer); err != nil {
		return err
	}
	return x.packer.write(make([]byte, padding(h.Size)))
}

package bundle

import (
	"archive/tar"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"math"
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
	// Open is nil if the task has left nothing at Path.
	Open func() (io.ReadCloser, error)
	// Fallback says that the part gives only the files that no other part covers.
	Fallback bool
}

// Covers reports whether the part has everything at the path name, apart from what its filter excludes
// below that path. If the type of the file is unknown, isDir should be true.
func (p Part) Covers(name string, isDir bool) bool {
	if !isWithin(name, p.Path) {
		return false
	}
	takes, _ := p.Filter.TakesEntry(p.Path, name, isDir)
	return takes
}

// Overlaps reports whether the part may have something at a path or below it.
func (p Part) Overlaps(name string) bool {
	if !isWithin(name, p.Path) {
		return isWithin(p.Path, name)
	}
	_, below := p.Filter.TakesEntry(p.Path, name, false) // a filter takes a file wherever it takes a directory
	return below
}

func (p Part) order() int {
	if p.Fallback {
		return math.MaxInt
	}
	return len(split(p.Path))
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
	// Warning, unless empty, is put into the bundle as a note if the parts may lack some of its files.
	Warning string
	// Whole makes Select return ErrNotCovered if the parts may lack some of the files.
	Whole bool
}

// The errors of Select if the parts have nothing at the path. It has written nothing then.
var (
	ErrAbsent     = errors.New("the directory had nothing at that path")
	ErrNotCovered = errors.New("no part covers that path")
)

// errFollowed says that a selector has followed a link, and must read the parts again.
var errFollowed = errors.New("a link was followed")

// maxLinks is how many links a path may lead through, as in an os.Root.
const maxLinks = 8

// Select writes the bundle that Pack would have written for a path, as far as the parts have its files.
// Like Pack, it follows the links in that path. It trusts none of the parts' contents.
func Select(w io.Writer, parts []Part, s Selection) error {
	x := &selector{Selection: s, packer: packer{w: w, buffer: make([]byte, BufferSize)}, resolved: s.Path}
	x.renamed = map[string]string{}
	x.packer.Results = &Results{Skip: s.Skip}
	// Outer parts come first, so that each link in the path is met before anything is written.
	x.parts = slices.SortedStableFunc(slices.Values(parts), func(a, b Part) int { return cmp.Compare(a.order(), b.order()) })
	for range maxLinks + 1 {
		if err := x.addParts(); !errors.Is(err, errFollowed) {
			return err
		}
	}
	return ErrAbsent
}

type selector struct {
	Selection
	packer   packer
	parts    []Part
	resolved string // Path, after the links that were followed so far
	found    bool   // something lies at the path
	isFile   bool   // it is known to be no directory
	// renamed has the name under which a hard-linked file was written, by its first path, if that is not selected.
	renamed map[string]string

	part    Part   // that is being read
	earlier []Part // those before it that have added their files
	passed  string // its link in resolved, if that was not followed
	place   string // the path that the next note is about, if known
}

func (x *selector) addParts() error {
	x.earlier = nil
	for _, part := range x.parts {
		if part.Open == nil || !part.Overlaps(x.resolved) {
			continue
		}
		x.part, x.place, x.passed = part, "", ""
		if err := x.addPart(); err != nil {
			return err
		}
		if x.passed == "" { // a part has nothing behind its links
			x.earlier = append(x.earlier, part)
		}
	}
	switch {
	case x.found:
		return x.packer.write(make([]byte, End))
	case anyCovers(x.parts, x.resolved, true):
		return ErrAbsent
	}
	return ErrNotCovered
}

func anyCovers(parts []Part, name string, isDir bool) bool {
	return slices.ContainsFunc(parts, func(p Part) bool { return p.Covers(name, isDir) })
}

func (x *selector) addPart() error {
	r, err := x.part.Open()
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	if x.part.Path == x.resolved {   // the directory itself has no entry if it is "."
		if err := x.markFound(); err != nil {
			return err
		}
	}
	return walk(r, x.addEntry, x.addPlace)
}

// isComplete reports whether a part has all that is selected.
func (x *selector) isComplete(p Part) bool {
	for _, pattern := range p.Filter.Exclude {
		// Behind a link, a pattern with a slash matches other files.
		differs := x.resolved != x.Path && strings.Contains(strings.TrimRight(pattern, "/"), "/")
		if differs || !slices.Contains(x.Filter.Exclude, pattern) {
			return false
		}
	}
	return p.Covers(x.resolved, !x.isFile)
}

// markFound notes that something lies at the path, and writes the warning before the first entry.
func (x *selector) markFound() error {
	if x.found {
		return nil
	}
	if x.Whole && !slices.ContainsFunc(x.parts, x.isComplete) {
		return ErrNotCovered
	}
	x.found = true
	if x.Warning == "" || !x.Skip || slices.ContainsFunc(x.parts, x.isComplete) {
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

// rebase returns the path that has the same place below the directory to as name has below from.
func rebase(name, from, to string) string {
	if from == "." {
		return path.Join(to, name)
	}
	return path.Join(to, strings.TrimPrefix(name, from))
}

// shown returns how the user knows a path that is selected.
func (x *selector) shown(at string) string { return rebase(at, x.resolved, x.Path) }

// nameOf returns the name in the new bundle of a path that is selected.
func (x *selector) nameOf(at string) string { return rebase(at, x.resolved, path.Base(x.Path)) }

// selects reports whether a path belongs in the new bundle.
func (x *selector) selects(at string, isDir bool) bool {
	if !isWithin(at, x.resolved) {
		return false
	}
	takes, below := x.Filter.TakesEntry(x.Path, x.shown(at), isDir)
	return takes || isDir && below || at == x.resolved
}

func (x *selector) addPlace(p place) error {
	x.place = p.path
	if p.isLink && isWithin(x.resolved, p.path) {
		return x.follow(p.path, p.target)
	}
	return nil
}

// follow replaces a link in the selected path with the path that it stands for, and returns
// errFollowed. If the parts have no more to give that way, it lets the selection go on.
func (x *selector) follow(link, target string) error {
	if link == x.passed {
		return nil
	}
	x.passed = link
	packedThrough := func(p Part) bool { return isWithin(p.Path, link) && p.Covers(x.resolved, true) }
	if target == "" || slices.ContainsFunc(x.parts, packedThrough) {
		return nil
	}
	next := rebase(x.resolved, link, target)
	if x.found || !slices.ContainsFunc(x.parts, func(p Part) bool { return p.Overlaps(next) }) {
		return x.refuse("%s is a link to %s in the task's directory, which was not copied to the members", link, target)
	}
	x.resolved = next
	return errFollowed
}

// addNote passes on a note about a file that the current part lacks, if the selection lacks it, too.
func (x *selector) addNote(at, text string) error {
	switch {
	case at == x.passed, anyCovers(x.earlier, at, true):
		return nil
	case isWithin(x.resolved, at), x.selects(at, true), x.selects(at, false):
		return x.refuse("%s", text)
	}
	return nil
}

func (x *selector) addEntry(e *Entry) error {
	noted := cmp.Or(x.place, x.part.Path)
	x.place = ""
	if e.Warning != "" {
		return nil // it is about another filter
	}
	if e.Skipped != "" {
		return x.addNote(noted, e.Skipped)
	}
	at, err := x.pathOf(e.Name)
	if err != nil {
		return err
	}
	if e.Link != "" && isWithin(x.resolved, at) {
		return x.follow(at, path.Join(path.Dir(at), e.Link)) // Walk has checked that it stays in the directory
	}
	if anyCovers(x.earlier, at, e.Mode.IsDir()) || !x.selects(at, e.Mode.IsDir()) {
		return nil
	}
	x.isFile = at == x.resolved && !e.Mode.IsDir()
	if err := x.markFound(); err != nil {
		return err
	}
	return x.copyEntry(e, at)
}

// copyEntry writes an entry under its new name.
func (x *selector) copyEntry(e *Entry, at string) error {
	h := &tar.Header{Typeflag: e.header.Typeflag, Name: x.nameOf(at), Mode: e.header.Mode, ModTime: e.Modified}
	if comment, ok := e.header.PAXRecords[commentKey]; ok {
		if x.resolved != x.Path {
			comment = createdComment // no file was sent under that name
		}
		h.PAXRecords = map[string]string{commentKey: comment}
	}
	switch {
	case e.Mode.IsDir():
		h.Name += "/"
	case e.Mode.Type() == fs.ModeSymlink:
		if at == x.resolved || LeadsOut(h.Name, e.Link) {
			return x.refuse("%s is a link to %s, which may lead out of the fetched path", x.shown(at), e.Link)
		}
		h.Linkname = e.Link
	case e.SameAs != "":
		first, err := x.pathOf(e.SameAs)
		if err != nil {
			return err
		}
		h.Linkname = x.renamed[first]
		if x.selects(first, false) {
			h.Linkname = x.nameOf(first)
		}
		if h.Linkname == "" {
			return x.copyRenamed(h, e.SameAs, first)
		}
	default:
		return x.copyFile(e, h)
	}
	return x.packer.header(h)
}

// maxRenamed limits the calls of copyRenamed for one selection, because each call reads the part again.
const maxRenamed = 100

// errCopied ends the search of copyRenamed.
var errCopied = errors.New("the file was copied")

// copyRenamed writes a file under its second name, that of h. The current part has its contents in
// the entry with the given name, whose path first is not selected.
func (x *selector) copyRenamed(h *tar.Header, name, first string) error {
	if len(x.renamed) >= maxRenamed {
		return x.refuse("%s is another name of %s, under which the members keep it; fetch both", h.Name, first)
	}
	x.renamed[first] = h.Name
	r, err := x.part.Open()
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	err = Walk(r, func(e *Entry) error {
		if e.Name != name || !e.Mode.IsRegular() || e.SameAs != "" {
			return nil
		}
		h.Typeflag = tar.TypeReg
		return cmp.Or(x.copyFile(e, h), errCopied)
	})
	if errors.Is(err, errCopied) {
		return nil
	}
	return cmp.Or(err, error(core.Faultf(core.CodeBadInput, "%s is another name of %s, which is no file in the copy", h.Name, first)))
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

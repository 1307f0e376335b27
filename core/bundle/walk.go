package bundle

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hb/core"
)

// Entry is a file, directory or link in a bundle, or a note about one that was left out.
type Entry struct {
	Skipped string // why the sender left something out; the other fields are empty then
	Warning string // like Skipped, but the bundle has all that was asked for

	Name     string      // clean, and below the bundle's directory
	Mode     fs.FileMode // the type and permissions
	Modified time.Time
	Link     string // the target of a symbolic link, which does not lead out of the bundle
	SameAs   string // of a hard link: the name of an earlier entry
	Origin   Origin
	Sent     time.Time // of a Changed file: the time of modification that it was sent with
	End      int64     // the offset in the stream at which the next entry begins

	size     int64
	header   *tar.Header
	contents io.Reader
	buffer   *[]byte // shared by the entries of a bundle
}

// Walk calls visit for each entry of a bundle, and reads r to its end. An entry is known to be
// whole only once the next one is visited or Walk has returned nil: a sender that finds a file
// changed after reading it breaks the stream off there.
func Walk(r io.Reader, visit func(*Entry) error) error {
	return walk(r, visit, nil)
}

// walk is like Walk, but also calls visitPlace for each place, unless that is nil.
func walk(r io.Reader, visit func(*Entry) error, visitPlace func(place) error) error {
	return walkStream(newStream(r), visit, visitPlace)
}

func walkStream(in *stream, visit func(*Entry) error, visitPlace func(place) error) error {
	var buffer []byte
	return eachHeader(in, func(h *tar.Header, contents io.Reader) error {
		if h.Typeflag == tar.TypeXGlobalHeader {
			if why, skipped := strings.CutPrefix(h.PAXRecords[commentKey], skippedComment); skipped && why != "" {
				return visit(&Entry{Skipped: why})
			}
			if text, ok := strings.CutPrefix(h.PAXRecords[commentKey], warningComment); ok && text != "" {
				return visit(&Entry{Warning: text})
			}
			if at, ok := parsePlace(h.PAXRecords[commentKey]); ok && visitPlace != nil {
				return visitPlace(at)
			}
			return nil
		}
		e := &Entry{Name: path.Clean(h.Name), Mode: h.FileInfo().Mode() & (fs.ModeType | carriedBits), Modified: h.ModTime, header: h, contents: contents, buffer: &buffer}
		e.Origin, e.Sent = originOf(h)
		switch {
		case !filepath.IsLocal(h.Name):
			return core.Faultf(core.CodeBadInput, "%s would lie outside of the directory into which the archive is unpacked", h.Name)
		case e.Name == "." && h.Typeflag == tar.TypeDir:
			return nil // as "tar -C DIR -c ." has it
		case e.Name == ".":
			return core.Faultf(core.CodeBadInput, "the archive has a file without a name")
		}
		switch h.Typeflag {
		case tar.TypeDir:
			e.Mode = e.Mode&carriedBits | fs.ModeDir
		case tar.TypeReg, tar.TypeGNUSparse:
			e.Mode &= carriedBits
			if _, known := isSparse(h); !known {
				return unknownSparse(e.Name)
			}
		case tar.TypeSymlink:
			if e.Mode, e.Link = fs.ModeSymlink, h.Linkname; LeadsOut(e.Name, e.Link) {
				return outside(e.Name, e.Link)
			}
		case tar.TypeLink:
			if e.Mode, e.SameAs = e.Mode&carriedBits, path.Clean(h.Linkname); !filepath.IsLocal(h.Linkname) {
				return outside(e.Name, h.Linkname)
			}
		default:
			return core.Faultf(core.CodeBadInput, "%s is %s: only files, directories and links are unpacked", e.Name, kind(e.Mode))
		}
		e.size = h.Size
		e.End = in.offset
		if e.hasContents() {
			e.End += h.Size + padding(h.Size)
		}
		return visit(e)
	})
}

// Size is how many bytes of a regular file are in the bundle, which excludes its holes.
func (e *Entry) Size() int64 { return e.size }

func (e *Entry) hasContents() bool { return e.Mode.IsRegular() && e.SameAs == "" }

// withoutContents returns a copy of e that may be kept.
func (e *Entry) withoutContents() Entry {
	return Entry{Name: e.Name, Mode: e.Mode, Modified: e.Modified, Link: e.Link, SameAs: e.SameAs, End: e.End, size: e.size}
}

// A File is what Save writes to, such as an *os.File.
type File interface {
	io.WriterAt
	Truncate(size int64) error
}

// Save writes the contents of a regular file to an empty file, with their holes.
func (e *Entry) Save(f File) (err error) {
	if sparse, _ := isSparse(e.header); sparse {
		err = writeSparse(f, e.header, e.contents)
	} else {
		n := int(min(max(e.Size(), 1), 256<<10))
		*e.buffer = slices.Grow((*e.buffer)[:0], n)[:n]
		_, err = io.CopyBuffer(io.NewOffsetWriter(f, 0), e.contents, *e.buffer)
	}
	switch {
	case errors.Is(err, errList):
		return core.Faultf(core.CodeBadInput, "%s: %v", e.Name, err)
	case err != nil:
		return failed("write", e.Name, err)
	}
	return nil
}

// Print writes the contents of a regular file to w, with zeros for their holes.
func (e *Entry) Print(w io.Writer) error {
	if !e.Mode.IsRegular() || e.SameAs != "" {
		return core.Faultf(core.CodeBadInput, "%s is not a file", e.Name)
	}
	if sparse, _ := isSparse(e.header); sparse {
		return expand(w, e.header, e.contents)
	}
	_, err := io.Copy(w, e.contents)
	return err
}

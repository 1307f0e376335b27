package bundle

import (
	"io"
	"io/fs"
	"os"
	"path"
)

// Spares has copies of some files of a bundle.
type Spares interface {
	// Outline returns the first entries of the bundle, as far as they are known. Unpack reads
	// nothing of those before the first file that Take lacks.
	Outline() []Entry
	// Read is called for each entry that was read from the bundle and unpacked. The entry has no contents.
	Read(e Entry)
	// Take moves a copy of a regular file into dir, its parent, and reports whether it had one.
	Take(e *Entry, dir *os.File) bool
	// Placed is called for each file and link that has been unpacked or taken.
	Placed(e *Entry, info fs.FileInfo)
}

// A Skipper is a reader that can pass over bytes without reading them.
type Skipper interface {
	Skip(n int64) error
}

// Skip passes over n bytes of r, and reads them unless r is a Skipper.
func Skip(r io.Reader, n int64) error {
	if skipper, ok := r.(Skipper); ok {
		return skipper.Skip(n)
	}
	_, err := io.CopyN(io.Discard, r, n)
	return err
}

// replay makes the entries of the outline, and returns the offset of the first one that must be read.
func (u *unpacker) replay() (offset int64, err error) {
	if u.Spares == nil {
		return 0, nil
	}
	for _, e := range u.Spares.Outline() {
		isMade := true
		if e.hasContents() {
			isMade, err = u.take(&e)
		} else {
			err = u.other(&e)
		}
		if err != nil || !isMade {
			return offset, err
		}
		offset = e.End
	}
	return offset, nil
}

// take puts a spare in the place of a regular file, and reports whether there was one. Either way,
// u.dir is the file's parent afterwards.
func (u *unpacker) take(e *Entry) (bool, error) {
	if err := u.parents(path.Dir(e.Name)); err != nil {
		return false, err
	}
	if err := u.enter(path.Dir(e.Name)); err != nil {
		return false, failed("make", e.Name, err)
	}
	if u.Spares == nil || !u.Spares.Take(e, u.dirFile) {
		return false, nil
	}
	return true, u.recordAt(e, u.dir, path.Base(e.Name))
}

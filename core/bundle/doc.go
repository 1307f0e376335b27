// Package bundle carries files from one directory into another: Pack writes them as a
// stream, Unpack makes them of it again.
//
// A bundle is a tar archive in the PAX format, which GNU tar and bsdtar read, too. Names
// are bytes. Modes, modification times to the nanosecond, empty directories, symbolic and
// hard links, and the holes of sparse files arrive as they were; owners, extended
// attributes, and the bits that let a program run as its owner (setuid, setgid) do not.
// The same files give the same bytes wherever they lie, so that a store which names its
// contents by their hash keeps them once.
//
// Neither side trusts the other. Pack may work for root in a directory where somebody
// else changes names and links meanwhile, and Unpack may read what anybody has written:
// both stay below an os.Root, and refuse a symbolic link that may lead out of the bundle.
//
// The faults of both name the file, and say when it is the disk that failed. An error of
// the stream itself is given back as it is.
package bundle

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"hb/core"
)

// blockSize is tar's: headers and contents begin at its multiples.
const blockSize = 512

// End is how many bytes at the end of a bundle say that it ends. Without them another one may
// follow, and both are one bundle.
const End = 2 * blockSize

// carriedBits are those of a file's mode that arrive.
const carriedBits = fs.ModePerm | fs.ModeSticky

// LeadsOut reports whether a symbolic link called name may lead out of the bundle. Behind
// a name, which may be a link itself, nobody can say where ".." leads: it counts as out.
func LeadsOut(name, target string) bool {
	if path.IsAbs(target) {
		return true
	}
	depth, words := strings.Count(name, "/"), strings.Split(target, "/")
	for len(words) > 0 && (words[0] == ".." || words[0] == "." || words[0] == "") {
		if words[0] == ".." {
			depth--
		}
		words = words[1:]
	}
	return depth < 0 || slices.Contains(words, "..")
}

// failed is the fault of a disk that does not do what it is asked for with a file.
// A name that is taken is the bundle's fault, which another try would not cure.
func failed(doing, name string, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return nameTaken{core.Faultf(core.CodeBadInput, "two files would get the same name, %s", name), name}
	}
	return core.Faultf(core.CodeIO, "cannot %s %s: %v", doing, name, cause(err))
}

// nameTaken is the fault for a name that exists already.
type nameTaken struct {
	*core.Fault
	name string
}

// Unwrap returns the fault.
func (e nameTaken) Unwrap() error { return e.Fault }

// cause takes the path off an error.
func cause(err error) error {
	var p *fs.PathError
	var l *os.LinkError
	switch {
	case errors.As(err, &p):
		return p.Err
	case errors.As(err, &l):
		return l.Err
	}
	return err
}

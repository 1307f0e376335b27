package bundle

import (
	"archive/tar"
	"bufio"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"hb/core"
)

// Owner is whom unpacked files belong to.
type Owner struct{ UID, GID int }

// Unpack makes the files of a bundle in a directory, for an owner, or, where that is nil,
// for whom the process runs as. It reads r to its end, so that a reader which checks a
// hash there has its say. It makes nothing outside, and replaces nothing. After an error
// some of the files are there: whoever calls it removes them. The directory itself should
// be open to the owner only afterwards.
//
// Any tar archive is taken, but for its owners, and sparse files that Pack has not written.
func Unpack(r io.Reader, into *os.Root, owner *Owner) error {
	u := unpacker{into: into, owner: owner, made: map[string]directory{".": {}}}
	if err := each(r, u.entry); err != nil {
		return err
	}
	return u.finish()
}

// Contents writes what is in the only file of a bundle, its holes as zeros.
func Contents(w io.Writer, r io.Reader) error {
	files := 0
	err := each(r, func(h *tar.Header, contents io.Reader) error {
		if files++; files > 1 || h.Typeflag != tar.TypeReg {
			return core.Faultf(core.CodeBadInput, "%s is not a file", path.Clean(h.Name))
		}
		sparse, known := isSparse(h)
		switch {
		case !known:
			return unknownSparse(h.Name)
		case sparse:
			return expand(w, h, contents)
		}
		_, err := io.Copy(w, contents)
		return err
	})
	if err == nil && files == 0 {
		err = core.Faultf(core.CodeBadInput, "the archive is empty")
	}
	return err
}

// each calls a function for all that an archive has, and reads it to its end.
func each(r io.Reader, entry func(h *tar.Header, contents io.Reader) error) error {
	in := &stream{from: bufio.NewReaderSize(r, 64<<10)}
	archive := tar.NewReader(in)
	for {
		h, err := archive.Next()
		switch {
		case in.err != nil:
			return in.err
		case in.ended:
			return errCut
		case err == io.EOF:
			_, err := io.Copy(io.Discard, in)
			return err
		case err != nil:
			return core.Faultf(core.CodeBadInput, "this is not a tar archive, or it is damaged")
		}
		if h.Typeflag == tar.TypeXGlobalHeader {
			continue
		}
		err = entry(h, archive)
		switch {
		case in.err != nil:
			return in.err
		case in.ended:
			return errCut
		case err != nil:
			return err
		}
	}
}

// errCut is the fault of an archive without its end.
var errCut = core.Faultf(core.CodeBadInput, "the archive ends too early")

// stream remembers how it ended, which archive/tar does not always tell: to it, an archive
// that is cut off between two files is a whole one.
type stream struct {
	from  *bufio.Reader
	ended bool
	err   error // what kept it from its end
}

// Read passes on.
func (s *stream) Read(b []byte) (int, error) {
	n, err := s.from.Read(b)
	if err == io.EOF {
		s.ended = true
	} else if err != nil {
		s.err = err
	}
	return n, err
}

type unpacker struct {
	into  *os.Root
	owner *Owner
	// made are the directories by their names. They get their modes and times when all is
	// in them.
	made map[string]directory
}

type directory struct {
	mode     fs.FileMode
	modified time.Time // zero: it is left
}

func (u *unpacker) entry(h *tar.Header, contents io.Reader) error {
	name, info := path.Clean(h.Name), h.FileInfo()
	switch {
	case !filepath.IsLocal(h.Name):
		return core.Faultf(core.CodeBadInput, "%s would lie outside of the directory into which the archive is unpacked", h.Name)
	case name == "." && h.Typeflag == tar.TypeDir:
		return nil // as "tar -C DIR -c ." has it
	case name == ".":
		return core.Faultf(core.CodeBadInput, "the archive has a file without a name")
	}
	if err := u.parents(path.Dir(name)); err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		return u.directory(name, directory{info.Mode() & carriedBits, h.ModTime})
	case tar.TypeReg, tar.TypeGNUSparse:
		return u.file(name, h, contents)
	case tar.TypeSymlink:
		if leadsOut(name, h.Linkname) {
			return outside(name, h.Linkname)
		}
		if err := u.into.Symlink(h.Linkname, name); err != nil {
			return failed("make", name, err)
		}
		return u.settle(name, h.ModTime)
	case tar.TypeLink:
		return u.hardLink(name, h.Linkname)
	}
	return core.Faultf(core.CodeBadInput, "%s is %s: only files, directories and links are unpacked", name, kind(info.Mode()))
}

// hardLink gives a second name to something that was unpacked before. The target of a
// symbolic link is relative to its name, so it is checked again for the new name.
func (u *unpacker) hardLink(name, first string) error {
	if !filepath.IsLocal(first) {
		return outside(name, first)
	}
	first = path.Clean(first)
	info, err := u.into.Lstat(first)
	if err != nil {
		return failed("make", name, err)
	}
	if info.Mode().Type() == fs.ModeSymlink {
		target, err := u.into.Readlink(first)
		if err != nil {
			return failed("read", first, err)
		}
		if leadsOut(name, target) {
			return outside(name, target)
		}
	}
	if err := u.into.Link(first, name); err != nil {
		return failed("make", name, err)
	}
	return nil
}

// outside is the fault of a link that leads out.
func outside(name, target string) error {
	return core.Faultf(core.CodeBadInput, "%s is a link to %s, which lies outside of the directory into which the archive is unpacked", name, target)
}

// parents makes the directories that the archive does not name before what is in them.
// What is there already and no directory of the archive, such as a link, is in the way.
func (u *unpacker) parents(name string) error {
	if _, is := u.made[name]; is {
		return nil
	}
	if err := u.parents(path.Dir(name)); err != nil {
		return err
	}
	return u.directory(name, directory{mode: 0o755})
}

func (u *unpacker) directory(name string, d directory) error {
	if _, again := u.made[name]; !again {
		if err := u.into.Mkdir(name, 0o700); err != nil {
			return failed("make", name, err)
		}
	}
	u.made[name] = d
	return nil
}

func (u *unpacker) file(name string, h *tar.Header, contents io.Reader) error {
	sparse, known := isSparse(h)
	if !known {
		return unknownSparse(name)
	}
	f, err := u.into.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return failed("make", name, err)
	}
	defer f.Close()
	if sparse {
		err = writeSparse(f, h, contents)
	} else {
		_, err = io.Copy(f, contents)
	}
	switch {
	case errors.Is(err, errList):
		return core.Faultf(core.CodeBadInput, "%s: %v", name, err)
	case err != nil:
		return failed("write", name, err)
	}
	if err := f.Close(); err != nil {
		return failed("write", name, err)
	}
	if err := u.settle(name, h.ModTime); err != nil {
		return err
	}
	return u.chmod(name, h.FileInfo().Mode())
}

func unknownSparse(name string) error {
	return core.Faultf(core.CodeBadInput, "%s is a sparse file in a format that hb does not read", name).WithHint("make the archive without tar's --sparse")
}

// finish gives the directories their modes and times, the inner ones first.
func (u *unpacker) finish() error {
	delete(u.made, ".")
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(u.made))) {
		d := u.made[name]
		if err := u.settle(name, d.modified); err != nil {
			return err
		}
		if err := u.chmod(name, d.mode); err != nil {
			return err
		}
	}
	return nil
}

func (u *unpacker) chmod(name string, mode fs.FileMode) error {
	if err := u.into.Chmod(name, mode&carriedBits); err != nil {
		return failed("change the mode of", name, err)
	}
	return nil
}

// settle gives a file, directory or link to its owner, and its time of modification.
func (u *unpacker) settle(name string, modified time.Time) error {
	if u.owner != nil {
		if err := u.into.Lchown(name, u.owner.UID, u.owner.GID); err != nil {
			return failed("change the owner of", name, err)
		}
	}
	if modified.IsZero() {
		return nil
	}
	parent, err := u.into.Open(path.Dir(name))
	if err != nil {
		return failed("open", path.Dir(name), err)
	}
	defer parent.Close()
	at, err := unix.TimeToTimespec(modified)
	if err == nil {
		err = unix.UtimesNanoAt(int(parent.Fd()), path.Base(name), []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
	}
	if err != nil {
		return failed("set the time of", name, err)
	}
	return nil
}

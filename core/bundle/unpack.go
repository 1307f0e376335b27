package bundle

import (
	"archive/tar"
	"bufio"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"hb/core"
	"hb/core/linux/platform"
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
	return Unpacker{Owner: owner}.Unpack(r, into)
}

// Unpacker is Unpack with options.
type Unpacker struct {
	Owner *Owner
	// Reserve, unless nil, is called before each entry with the bytes that it will take. An error
	// ends the unpacking.
	Reserve func(bytes int64) error
	// Sent, unless nil, records each file and link.
	Sent *Manifest
	// Spares, unless nil, may have copies of regular files, which then need neither room nor writing.
	Spares Spares
}

// Unpack is like the function Unpack.
func (o Unpacker) Unpack(r io.Reader, into *os.Root) error {
	m := o.NewMerger(into)
	defer m.Close()
	if err := m.Unpack(r); err != nil {
		return err
	}
	return m.Finish()
}

// Contents writes what is in the only file of a bundle, its holes as zeros.
func Contents(w io.Writer, r io.Reader) error {
	files := 0
	err := Walk(r, func(e *Entry) error {
		if e.Warning != "" {
			return nil
		}
		switch files++; {
		case e.Skipped != "":
			return core.Faultf(core.CodeBadInput, "%s", e.Skipped)
		case files > 1:
			return core.Faultf(core.CodeBadInput, "%s is not a file", e.Name)
		}
		return e.Print(w)
	})
	if err == nil && files == 0 {
		err = core.Faultf(core.CodeBadInput, "the archive is empty")
	}
	return err
}

// eachHeader calls a function for all that an archive has, and reads it to its end.
func eachHeader(in *stream, entry func(h *tar.Header, contents io.Reader) error) error {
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
	from   *bufio.Reader
	source io.Reader // what from reads
	offset int64
	ended  bool
	err    error // what kept it from its end
}

func newStream(r io.Reader) *stream { return &stream{from: bufio.NewReaderSize(r, 64<<10), source: r} }

// Seek lets archive/tar pass over contents that nobody has read. It only moves forward.
func (s *stream) Seek(n int64, whence int) (int64, error) {
	if whence != io.SeekCurrent || n < 0 {
		return -1, errors.ErrUnsupported
	}
	err := s.skip(n)
	return s.offset, err
}

func (s *stream) skip(n int64) error {
	buffered, _ := s.from.Discard(int(min(n, int64(s.from.Buffered())))) // it reads nothing
	s.offset += n
	if n == int64(buffered) {
		return nil
	}
	err := Skip(s.source, n-int64(buffered))
	s.note(err)
	return err
}

// Read passes on.
func (s *stream) Read(b []byte) (int, error) {
	n, err := s.from.Read(b)
	s.note(err)
	s.offset += int64(n)
	return n, err
}

func (s *stream) note(err error) {
	if err == io.EOF {
		s.ended = true
	} else if err != nil {
		s.err = err
	}
}

type unpacker struct {
	Unpacker
	into *os.Root
	// made are the directories by their names. They get their modes and times when all is
	// in them.
	made map[string]directory
	// dir is the directory of the last regular file, or nil, and dirName its name.
	dir     *os.Root
	dirName string
	dirFile *os.File // the same directory, if there are Spares
}

type directory struct {
	mode     fs.FileMode
	modified time.Time // zero: it is left
}

func (u *unpacker) entry(e *Entry) error {
	if e.Warning != "" {
		return nil
	}
	if e.Skipped == voidNote {
		return ErrVoided
	}
	if e.Skipped != "" {
		return core.Faultf(core.CodeBadInput, "%s", e.Skipped)
	}
	unpack := u.other
	if e.hasContents() {
		unpack = u.file
	}
	if err := unpack(e); err != nil {
		return err
	}
	if u.Spares != nil {
		u.Spares.Read(e.withoutContents())
	}
	return nil
}

// other unpacks a directory or link.
func (u *unpacker) other(e *Entry) error {
	if err := u.reserve(e); err != nil {
		return err
	}
	if err := u.parents(path.Dir(e.Name)); err != nil {
		return err
	}
	if err := u.make(e); err != nil || e.Mode.IsDir() {
		return err
	}
	return u.recordAt(e, u.into, e.Name)
}

func (u *unpacker) reserve(e *Entry) error {
	if u.Reserve == nil {
		return nil
	}
	return u.Reserve(e.Size())
}

// recordAt is like record, but first reads the state of the entry, which has the given name in dir.
func (u *unpacker) recordAt(e *Entry, dir *os.Root, name string) error {
	if u.Sent == nil && u.Spares == nil {
		return nil
	}
	info, err := dir.Lstat(name)
	if err != nil {
		return failed("read", e.Name, err)
	}
	u.record(e, info)
	return nil
}

// record tells Sent and Spares about a file or link.
func (u *unpacker) record(e *Entry, info fs.FileInfo) {
	if u.Sent != nil {
		u.Sent.add(e.Name, info)
	}
	if u.Spares != nil {
		u.Spares.Placed(e, info)
	}
}

// make creates a directory or link.
func (u *unpacker) make(e *Entry) error {
	switch {
	case e.Mode.IsDir():
		return u.directory(e.Name, directory{e.Mode & carriedBits, e.Modified})
	case e.SameAs != "":
		return u.hardLink(e.Name, e.SameAs)
	}
	if err := u.into.Symlink(e.Link, e.Name); err != nil {
		return failed("make", e.Name, err)
	}
	return u.settle(e.Name, e.Modified)
}

// hardLink gives a second name to something that was unpacked before. The target of a
// symbolic link is relative to its name, so it is checked again for the new name.
func (u *unpacker) hardLink(name, first string) error {
	info, err := u.into.Lstat(first)
	if err != nil {
		return failed("make", name, err)
	}
	if info.Mode().Type() == fs.ModeSymlink {
		target, err := u.into.Readlink(first)
		if err != nil {
			return failed("read", first, err)
		}
		if LeadsOut(name, target) {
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

// enter makes u.dir the named directory.
func (u *unpacker) enter(name string) (err error) {
	if u.dir != nil && u.dirName == name {
		return nil
	}
	u.leave()
	u.dirName = name
	u.dir, err = u.into.OpenRoot(name)
	if err == nil && u.Spares != nil {
		u.dirFile, err = u.dir.Open(".")
	}
	return err
}

func (u *unpacker) leave() {
	if u.dir != nil {
		_ = u.dir.Close() // it is only a handle
	}
	if u.dirFile != nil {
		_ = u.dirFile.Close()
	}
}

// file creates a regular file. It looks up the name once, and does the rest by the descriptor.
func (u *unpacker) file(e *Entry) error {
	if taken, err := u.take(e); taken || err != nil {
		return err
	}
	if err := u.reserve(e); err != nil {
		return err
	}
	f, err := u.dir.OpenFile(path.Base(e.Name), os.O_WRONLY|platform.CreateNew, 0o600)
	if err != nil {
		return failed("make", e.Name, err)
	}
	defer f.Close()
	if err := e.Save(f); err != nil {
		return err
	}
	if u.Owner != nil {
		if err := f.Chown(u.Owner.UID, u.Owner.GID); err != nil {
			return failed("change the owner of", e.Name, err)
		}
	}
	if !e.Modified.IsZero() {
		if err := platform.SetFileTime(f, e.Modified); err != nil {
			return failed("set the time of", e.Name, err)
		}
	}
	if err := f.Chmod(e.Mode & carriedBits); err != nil {
		return failed("change the mode of", e.Name, err)
	}
	info, err := f.Stat()
	if err := cmp.Or(err, f.Close()); err != nil {
		return failed("write", e.Name, err)
	}
	u.record(e, info)
	return nil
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
		if err := u.into.Chmod(name, d.mode); err != nil {
			return failed("change the mode of", name, err)
		}
	}
	return nil
}

// settle gives a directory or link to its owner, and its time of modification.
func (u *unpacker) settle(name string, modified time.Time) error {
	if u.Owner != nil {
		if err := u.into.Lchown(name, u.Owner.UID, u.Owner.GID); err != nil {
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
	if err := platform.SetTime(parent, path.Base(name), modified); err != nil {
		return failed("set the time of", name, err)
	}
	return nil
}

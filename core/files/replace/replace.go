// Package replace replaces a file so that readers, and a machine that loses power, see either
// all of the old contents or all of the new.
//
// Create opens a temporary file beside the target, and so on its file system. Commit gives that
// file the owner, mode, ACL and extended attributes of the target, syncs it and renames it.
// SyncDir makes the renames in a directory durable. A Group lets many commits share one sync.
//
// Create follows no symbolic link: the caller opens the directory that it means.
//
// Write does all of that in one call for hb's own files, which take nothing over from the old one.
package replace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"hb/core"
	"hb/core/bundle/sparse"
	"hb/core/linux/platform"
)

const (
	// maxStem is how many bytes of a name its temporary name repeats. Names have at most 255.
	maxStem = 100
	// maxTries bounds the search for a temporary name or a backup name that is free.
	maxTries = 10000
	// writebackEvery is the number of bytes between two writebacks in WriteAt.
	writebackEvery = 16 << 20
)

// File is the new version of a file. The caller writes to it and calls Commit or Discard.
type File struct {
	*os.File
	dir        *os.Root
	name, temp string
	shown      string
}

// Create starts a new version of the file called name in dir. If there is no such file yet, it
// gets perm less the umask. Errors call the file shown.
func Create(dir *os.Root, name, shown string, perm fs.FileMode) (*File, error) {
	f := &File{dir: dir, name: name, shown: shown}
	old, err := f.Old()
	if err != nil {
		return nil, err
	}
	if old != nil && IsPlanted(dir, old) {
		perm &= old.Mode().Perm() | 0o700
	} else if old != nil {
		perm = 0o600 // the old file may be private
	}
	if f.File, f.temp, err = createTemp(dir, name, perm); err != nil {
		return nil, f.fault(err)
	}
	return f, nil
}

// WriteAt implements io.WriterAt. A large file goes to the disk while it is still being written.
func (f *File) WriteAt(b []byte, offset int64) (int, error) {
	n, err := f.File.WriteAt(b, offset)
	if offset/writebackEvery != (offset+int64(n))/writebackEvery {
		platform.StartWriteback(f.File)
	}
	return n, err
}

// createTemp creates the temporary file for a name.
func createTemp(dir directory, name string, perm fs.FileMode) (file *os.File, temp string, err error) {
	for n := range maxTries {
		temp = tempName(name, n)
		file, err = createLocked(dir, temp, perm)
		if errors.Is(err, fs.ErrExist) && removeAbandoned(dir, temp) {
			file, err = createLocked(dir, temp, perm)
		}
		if !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return file, temp, err
}

func tempName(name string, n int) string {
	stem := strings.ToValidUTF8(name[:min(len(name), maxStem)], "")
	return fmt.Sprintf(".%s.hb-%d", stem, n)
}

// TempName returns the name of the temporary file that Create uses for name, unless another writer has taken it.
func TempName(name string) string { return tempName(name, 0) }

// RemoveAbandoned removes the temporary file at a path below dir, unless a process is still writing it.
func RemoveAbandoned(dir *os.Root, path string) { removeAbandoned(dir, path) }

// createLocked creates a file and locks it, which tells other processes that it is in use.
func createLocked(dir directory, name string, perm fs.FileMode) (*os.File, error) {
	if err := platform.Check(); err != nil {
		return nil, err
	}
	file, err := dir.OpenFile(name, os.O_RDWR|platform.CreateNew, perm)
	if err != nil {
		return nil, err
	}
	// Another process may have taken it for abandoned meanwhile. Where locks do not work, none does.
	err = platform.TryLock(file)
	if errors.Is(err, syscall.EWOULDBLOCK) || !hasName(file, dir, name) {
		return nil, errors.Join(fs.ErrExist, file.Close())
	}
	return file, nil
}

// removeAbandoned removes a temporary file whose writer was killed, and reports whether it did.
func removeAbandoned(dir directory, name string) bool {
	if info, err := dir.Lstat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := openOld(dir, name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written
	return platform.TryLock(file) == nil && hasName(file, dir, name) && dir.Remove(name) == nil
}

func hasName(file *os.File, dir directory, name string) bool {
	open, err := file.Stat()
	named, gone := dir.Lstat(name)
	return err == nil && gone == nil && os.SameFile(open, named)
}

// openOld opens a file for reading, without blocking if it has become a pipe.
func openOld(dir directory, name string) (*os.File, error) {
	return dir.OpenFile(name, os.O_RDONLY|platform.LargeFile|syscall.O_NONBLOCK, 0)
}

// Old returns the file that Commit would replace now, or nil if there is none. It is an error
// if anything but a regular file has the name.
func (f *File) Old() (fs.FileInfo, error) {
	old, err := f.dir.Lstat(f.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, f.fault(err)
	case old.Mode().Type() == fs.ModeSymlink:
		target, err := f.dir.Readlink(f.name)
		if err != nil {
			return nil, f.fault(err)
		}
		return nil, core.Faultf(core.CodeBadInput, "%s is a link to %s", f.shown, target).WithHint("to replace the file that it points to, name that one")
	case !old.Mode().IsRegular():
		return nil, core.Faultf(core.CodeBadInput, "%s exists, but is not a file", f.shown)
	}
	return old, nil
}

// Equal reports whether the file called name in dir can be read and has the contents of file.
func Equal(file *os.File, dir *os.Root, name string) bool {
	other, err := openOld(dir, name)
	if err != nil {
		return false
	}
	defer func() { _ = other.Close() }() // nothing was written
	mine, err := file.Stat()
	theirs, otherErr := other.Stat()
	if err != nil || otherErr != nil || !theirs.Mode().IsRegular() || mine.Size() != theirs.Size() {
		return false
	}
	return sparse.Equal(context.Background(), sparse.Scan(file, mine), sparse.Scan(other, theirs))
}

// Backup says whether Commit keeps the old file, and under which name.
type Backup int

// The names of backups are those of GNU cp.
const (
	NoBackup       Backup = iota
	SimpleBackup          // NAME~, which replaces an earlier one
	NumberedBackup        // NAME.~N~, with the first number that is free
)

// Owner is a user and a group. An ID of -1 stands for that of the old file.
type Owner struct{ UID, GID int }

// Options says how the new file differs from the old one, apart from its contents.
type Options struct {
	Mode   *fs.FileMode // nil: the permissions of the old file
	Owner  *Owner       // nil: that of the old file, if this process may give files away
	Backup Backup
	Group  *Group // nil: the file is synced alone
	// BeforeRename, unless nil, is called when the file is complete, just before it gets its name.
	BeforeRename func()
}

// Result is what Commit has to tell the user.
type Result struct {
	Backup string   // the path of the old file; empty if it was not kept
	Lost   []string // what the new file could not take over from the old, like "its owner"
}

// Commit syncs the file, gives it its name and closes it. After an error the old file is intact.
func (f *File) Commit(o Options) (Result, error) {
	defer f.Discard()
	old, err := f.Old()
	if err != nil {
		return Result{}, err
	}
	var result Result
	if result.Lost, err = f.inherit(old, o); err != nil {
		return Result{}, f.fault(err)
	}
	if err := o.Group.sync(f.File); err != nil {
		return Result{}, f.fault(err)
	}
	if old != nil && f.isMountPoint() {
		return Result{}, f.fault(syscall.EBUSY) // before an earlier backup is removed
	}
	if old != nil && o.Backup != NoBackup {
		name, err := f.backUp(o.Backup, old)
		if err != nil {
			return Result{}, core.Faultf(core.CodeIO, "cannot make a backup of %s: %v", f.shown, cause(err))
		}
		result.Backup = filepath.Join(filepath.Dir(f.shown), name)
	}
	if o.BeforeRename != nil {
		o.BeforeRename()
	}
	if err := f.dir.Rename(f.temp, f.name); err != nil {
		return Result{}, f.fault(err)
	}
	f.temp = ""
	return result, nil
}

// Discard closes the file and removes it, unless it was committed. It may be called twice.
func (f *File) Discard() {
	if f.temp != "" {
		_ = f.dir.Remove(f.temp) // else the next Create removes it
		f.temp = ""
	}
	_ = f.Close() // it is synced, or not needed
}

func (f *File) isMountPoint() bool {
	old, err := openOld(f.dir, f.name)
	if err != nil {
		return false // the rename will tell
	}
	defer func() { _ = old.Close() }() // nothing was written
	return platform.IsMountPoint(old)
}

// backUp gives the old file a second name, and returns it.
func (f *File) backUp(kind Backup, old fs.FileInfo) (name string, err error) {
	if kind == SimpleBackup {
		name = f.name + "~"
		if err := f.dir.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		return name, f.linkOrCopy(name, old)
	}
	for n := 1; n <= maxTries; n++ {
		name = fmt.Sprintf("%s.~%d~", f.name, n)
		if err = f.linkOrCopy(name, old); !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return name, err
}

// linkOrCopy links the old file to name, or copies it on a file system without hard links.
func (f *File) linkOrCopy(name string, old fs.FileInfo) (err error) {
	if err := f.dir.Link(f.name, name); err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	from, err := openOld(f.dir, f.name)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }() // nothing was written
	to, err := f.dir.OpenFile(name, os.O_WRONLY|platform.LargeFile|os.O_CREATE|os.O_EXCL, old.Mode().Perm()&0o700)
	if err != nil {
		return err
	}
	err = sparse.Copy(to, from)
	if err = errors.Join(err, to.Sync(), to.Close()); err != nil {
		return errors.Join(err, f.dir.Remove(name))
	}
	return nil
}

// SyncDir makes the names in a directory durable.
func SyncDir(dir *os.Root) error { return syncDir(dir) }

func syncDir(dir directory) error {
	file, err := dir.OpenFile(".", os.O_RDONLY, 0)
	if err != nil {
		return err
	}
	if err = file.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.ENOTSUP) {
		err = nil // some network file systems cannot
	}
	return errors.Join(err, file.Close())
}

func (f *File) fault(err error) error {
	if errors.Is(err, syscall.EBUSY) {
		return core.Faultf(core.CodeIO, "cannot replace %s: it is a mount point", f.shown).
			WithHint("replace the file that is mounted there, or mount its directory instead of the file")
	}
	return core.Faultf(core.CodeIO, "cannot write %s: %v", f.shown, cause(err))
}

// cause strips the temporary name from an error.
func cause(err error) error {
	switch e := err.(type) {
	case *fs.PathError:
		return e.Err
	case *os.LinkError:
		return e.Err
	}
	return err
}

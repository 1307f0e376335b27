package spares

import (
	"io/fs"
	"os"
	"path"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core/linux/platform"
)

// A directory is that of an attempt. No link leads its methods out of it. It keeps the parent of the
// last file open, and restores the time and the mode of a parent that it has changed.
type directory struct {
	root string

	top    *os.Root
	name   string // of parent
	parent *os.File
	before fs.FileInfo // of parent, once that has been changed
}

// enter returns a descriptor of the parent of a file. It is valid until the next call.
func (d *directory) enter(name string) (fd int, err error) {
	if d.parent != nil && d.name == path.Dir(name) {
		return int(d.parent.Fd()), nil
	}
	d.leave()
	if d.top == nil {
		d.top, err = os.OpenRoot(d.root)
		if err != nil {
			return 0, err
		}
	}
	d.name = path.Dir(name)
	d.parent, err = d.top.OpenFile(d.name, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return 0, err
	}
	return int(d.parent.Fd()), nil
}

// enterToChange is like enter, but also makes a read-only parent writable.
func (d *directory) enterToChange(name string) (fd int, err error) {
	fd, err = d.enter(name)
	if err != nil || d.before != nil {
		return fd, err
	}
	d.before, err = d.parent.Stat()
	if err == nil && needsWriteBit(d.before) {
		err = d.parent.Chmod(d.before.Mode() | 0o200)
	}
	return fd, err
}

func needsWriteBit(dir fs.FileInfo) bool { return dir.Mode()&0o200 == 0 && os.Geteuid() != 0 }

func (d *directory) leave() {
	if d.parent == nil {
		return
	}
	// The top keeps its new time, by which the node sees that it must measure the directory again.
	if d.before != nil && d.name != "." {
		_ = platform.SetFileTime(d.parent, d.before.ModTime()) // the files are whole either way
	}
	if d.before != nil && needsWriteBit(d.before) {
		_ = d.parent.Chmod(d.before.Mode())
	}
	_ = d.parent.Close() // it is only a handle
	d.parent = nil
	d.before = nil
}

func (d *directory) close() {
	d.leave()
	if d.top != nil {
		_ = d.top.Close() // it is only a handle
		d.top = nil
	}
}

// open opens a regular file for reading.
func (d *directory) open(name string) (*os.File, error) {
	fd, err := d.enter(name)
	if err != nil {
		return nil, err
	}
	var stat unix.Stat_t
	if err := unix.Fstatat(fd, path.Base(name), &stat, unix.AT_SYMLINK_NOFOLLOW); err != nil {
		return nil, err
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, fs.ErrNotExist
	}
	return openAt(fd, path.Base(name))
}

// openAt opens a file with fewer system calls than package os needs.
func openAt(dir int, name string) (*os.File, error) {
	fd, err := unix.Openat(dir, name, readFlags, 0)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), name), nil
}

// linkOut gives a file another name, which is a path outside of the directory.
func (d *directory) linkOut(name, outside string) error {
	fd, err := d.enter(name)
	if err != nil {
		return err
	}
	return unix.Linkat(fd, path.Base(name), unix.AT_FDCWD, outside, 0)
}

// moveIn replaces a file by the one at a path outside of the directory.
func (d *directory) moveIn(outside, name string) error {
	fd, err := d.enterToChange(name)
	if err != nil {
		return err
	}
	return unix.Renameat(unix.AT_FDCWD, outside, fd, path.Base(name))
}

// exchange is like moveIn, but the replaced file gets the path outside.
func (d *directory) exchange(outside, name string) error {
	fd, err := d.enterToChange(name)
	if err != nil {
		return err
	}
	return unix.Renameat2(unix.AT_FDCWD, outside, fd, path.Base(name), unix.RENAME_EXCHANGE)
}

// remove deletes a name of a file.
func (d *directory) remove(name string) error {
	fd, err := d.enterToChange(name)
	if err != nil {
		return err
	}
	return unix.Unlinkat(fd, path.Base(name), 0)
}

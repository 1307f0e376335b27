// Package planted recognizes files that another user has put in the way, in a directory like /tmp.
//
// A directory is shared if everybody may write to it, or if it is sticky and its group may. An entry
// there is planted unless it belongs to root, to the directory's owner or to the caller. Linux applies
// much the same rule with fs.protected_symlinks, protected_fifos and protected_regular, but these may
// be off, and they cover neither a rename nor what lies below a planted directory.
package planted

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"hb/core/linux/platform"
)

// maxLinks is how many symbolic links the kernel follows in one path.
const maxLinks = 40

// An Error names a planted file. It matches fs.ErrPermission.
type Error struct {
	Path string
	UID  uint32
}

// Error says whose the file is.
func (e *Error) Error() string {
	return fmt.Sprintf("%s belongs to user %d, and is in a place where other users can create files", e.Path, e.UID)
}

// Is reports whether target is fs.ErrPermission.
func (e *Error) Is(target error) bool { return target == fs.ErrPermission }

func isShared(dir fs.FileInfo) bool {
	const stickyForGroup = fs.ModeSticky | 0o020
	return dir.Mode()&0o002 != 0 || dir.Mode()&stickyForGroup == stickyForGroup
}

func owner(info fs.FileInfo) uint32 { return platform.Stat(info).Uid }

// isTrusted reports whether a file belongs to root or to the caller, who may have used sudo.
func isTrusted(info fs.FileInfo) bool {
	uid := owner(info)
	if uid == 0 || uid == uint32(os.Geteuid()) {
		return true
	}
	return os.Geteuid() == 0 && os.Getenv("SUDO_UID") == strconv.FormatUint(uint64(uid), 10)
}

// In reports whether an entry of a directory is planted.
func In(dir, entry fs.FileInfo) bool {
	return isShared(dir) && owner(entry) != owner(dir) && !isTrusted(entry)
}

// SharedParent returns a shared directory above an existing one, or "" if there is none.
func SharedParent(dir string) string {
	dir, _ = filepath.Abs(dir) // without a current directory, nothing is above a relative one
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	for parent := filepath.Dir(dir); parent != dir; dir, parent = parent, filepath.Dir(parent) {
		if info, err := os.Stat(parent); err == nil && isShared(info) {
			return parent
		}
	}
	return ""
}

// A Path says what is planted on the way to a file. Below a planted directory, all entries of other
// users count as planted.
type Path struct {
	Dir  *Error // the first planted directory
	Link *Error // the first planted symbolic link
	File *Error // the file itself, unless it is a directory

	resolved string      // has no links, other than one of /proc at its end
	info     fs.FileInfo // of resolved; nil if it does not exist
}

// Examine follows a path as far as it exists.
func Examine(path string) Path {
	p := Path{resolved: "."}
	for links := 0; path != ""; {
		if filepath.IsAbs(path) {
			p.resolved = "/"
		}
		name, rest, _ := strings.Cut(strings.TrimLeft(path, "/"), "/")
		path = strings.TrimLeft(rest, "/")
		dir := p.resolved
		p.enter(name)
		if p.info == nil {
			p.resolved = strings.TrimSuffix(p.resolved+"/"+path, "/")
			break
		}
		target, err := os.Readlink(p.resolved)
		isDescriptor := path == "" && strings.HasPrefix(p.resolved, "/proc/") // as behind /dev/stdout
		if err == nil && !isDescriptor && links < maxLinks {
			p.resolved, path = dir, target+"/"+path
			links++
		}
	}
	return p
}

// enter moves on to an entry of the directory p.resolved, and records it if it is planted.
func (p *Path) enter(name string) {
	dir, dirErr := os.Lstat(p.resolved)
	p.resolved = filepath.Join(p.resolved, name)
	p.info, _ = os.Lstat(p.resolved) // whoever opens the path gets the error
	if dirErr != nil || p.info == nil || name == ".." {
		return
	}
	belowPlanted := p.Dir != nil && !isTrusted(p.info)
	if !belowPlanted && !In(dir, p.info) {
		return
	}
	first := &p.File
	switch p.info.Mode().Type() {
	case fs.ModeDir:
		first = &p.Dir
	case fs.ModeSymlink:
		first = &p.Link
	}
	if *first == nil {
		*first = &Error{p.resolved, owner(p.info)}
	}
}

// Err returns an error if the file, or a link on the way to it, is planted.
func (p Path) Err() error {
	switch {
	case p.Link != nil:
		return p.Link
	case p.File != nil:
		return p.File
	}
	return nil
}

// Create is like os.Create with the given permissions, but opens the file only for writing. It
// refuses a planted file or link.
func Create(path string, perm fs.FileMode) (*os.File, error) {
	p := Examine(path)
	if err := p.Err(); err != nil {
		return nil, err
	}
	if p.info == nil {
		return os.OpenFile(p.resolved, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	}
	if p.info.Mode().Type() == fs.ModeSymlink {
		if !strings.HasPrefix(p.resolved, "/proc/") {
			return nil, &fs.PathError{Op: "open", Path: path, Err: syscall.ELOOP}
		}
		return os.OpenFile(p.resolved, os.O_WRONLY|os.O_TRUNC, 0)
	}
	f, err := os.OpenFile(p.resolved, os.O_WRONLY, 0)
	if err != nil {
		return nil, err
	}
	opened, err := f.Stat()
	switch {
	case err != nil:
	case !os.SameFile(opened, p.info) || owner(opened) != owner(p.info):
		err = fmt.Errorf("%s was replaced while hb opened it", path)
	case opened.Mode().IsRegular():
		err = f.Truncate(0)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

package runnerd

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"hb/core"
	"hb/core/files/planted"
)

// maxLinks bounds the depth of symbolic links that lead to other links.
const maxLinks = 8

// resolve returns the path without symbolic links that path names from dir, which has none.
// A link that belongs to neither root nor this process's user is followed only to something
// that the link's owner owns, so that no user can direct root's writes to other users' files.
// In a directory like /tmp, such a link is not followed at all.
func resolve(dir, path string, depth int) (string, error) {
	if filepath.IsAbs(path) {
		dir = "/"
	}
	for name := range strings.SplitSeq(path, "/") {
		next := filepath.Join(dir, name)
		info, err := os.Lstat(next)
		if err == nil && info.Mode().Type() == fs.ModeSymlink {
			next, err = followLink(next, ownerOf(info), depth)
		}
		if err != nil {
			return "", err
		}
		dir = next
	}
	return dir, nil
}

// followLink returns the resolved target of a symbolic link that the given user owns.
func followLink(link string, owner, depth int) (string, error) {
	if depth == 0 {
		return "", &fs.PathError{Op: "open", Path: link, Err: syscall.ELOOP}
	}
	target, err := os.Readlink(link)
	if err != nil {
		return "", err
	}
	target, err = resolve(filepath.Dir(link), target, depth-1)
	if err != nil || owner == 0 || owner == os.Geteuid() {
		return target, err
	}
	if shared := planted.Examine(link).Link; shared != nil {
		return "", core.Faultf(core.CodeDenied, "hb does not follow this link: %v", shared).
			WithHint("if you mean that directory, name it without the link")
	}
	info, err := os.Lstat(target)
	if err != nil {
		return "", err
	}
	if ownerOf(info) != owner {
		return "", core.Faultf(core.CodeDenied, "%s is a link of user %d to %s, which that user does not own", link, owner, target).
			WithHint("if you mean that directory, name it without the link")
	}
	return target, nil
}

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

// openResolved opens a directory that resolve has returned. It fails if a part of the path has
// become a symbolic link since.
func openResolved(dir string) (*os.Root, error) {
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	byDescriptor := "/proc/self/fd/" + strconv.Itoa(int(f.Fd()))
	opened, err := os.Readlink(byDescriptor)
	if err != nil {
		return nil, err
	}
	if opened != dir {
		return nil, core.Faultf(core.CodeDenied, "%s was replaced while hb opened it", dir)
	}
	return os.OpenRoot(byDescriptor)
}

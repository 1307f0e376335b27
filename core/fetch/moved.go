package fetch

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"hb/core/linux/platform"
)

// A file keeps all its times when a directory above it is renamed, or a link on the way to it is
// changed. The directory or link itself gets a new ctime, and so does its parent, so it has had
// its name since the earlier of the two. That is only a bound, because new entries change the
// ctime of a directory too: in doubt the file is backed up.

// maxLinks is how many symbolic links the kernel follows in one path.
const maxLinks = 40

// dirEntry identifies a directory or link under one name.
type dirEntry struct {
	at    place
	inode uint64
}

func ctime(info fs.FileInfo) time.Time {
	return time.Unix(platform.Stat(info).Ctim.Unix())
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// namedAt returns the latest time at which a directory or link may have got its name. It
// remembers the first answer, so call it before writing to the directory.
//
// With certain it returns zero unless the last change was to the directory itself, not to its
// entries.
func (s *Session) namedAt(parent, child fs.FileInfo, certain bool) time.Time {
	dir := platform.Stat(parent)
	key := dirEntry{place{uint64(dir.Dev), dir.Ino, child.Name()}, platform.Stat(child).Ino}
	s.mu.Lock()
	defer s.mu.Unlock()
	at, known := s.named[key]
	if known && child.IsDir() {
		return at
	}
	switch at = ctime(child); {
	case certain && at.Equal(child.ModTime()):
		at = time.Time{}
	case ctime(parent).Before(at):
		at = ctime(parent)
	}
	if s.named == nil {
		s.named = map[dirEntry]time.Time{}
	}
	s.named[key] = at
	return at
}

// resolvedAt returns an upper bound on the time at which the path last changed its target.
func (s *Session) resolvedAt(path string) time.Time {
	// The entries of the working directory, and of those above it, change all the time. These
	// come first, so that a path through them gets the same answers.
	cwd, _ := syscall.Getwd() // without a name it has no parents to look at
	above := s.walk(cwd, true)
	if filepath.IsAbs(path) {
		above = time.Time{}
	}
	return later(above, s.walk(path, false))
}

// walk returns the latest namedAt time of the directories and links along a path. It stops at
// the first component that does not exist.
func (s *Session) walk(path string, certain bool) (latest time.Time) {
	dir := "." // has no links in it
	for links := 0; path != "" && links <= maxLinks; {
		if filepath.IsAbs(path) {
			dir = "/"
		}
		var name string
		name, path, _ = strings.Cut(strings.TrimLeft(path, "/"), "/")
		path = strings.TrimLeft(path, "/")
		next := filepath.Join(dir, name)
		if name == "" || name == "." || name == ".." {
			dir = next
			continue
		}
		parent, err := os.Lstat(dir)
		child, absent := os.Lstat(next)
		if err != nil || absent != nil || child.Mode().IsRegular() {
			break
		}
		latest = later(latest, s.namedAt(parent, child, certain))
		if target, err := os.Readlink(next); err == nil {
			path, links = target+"/"+path, links+1
		} else {
			dir = next
		}
	}
	return latest
}

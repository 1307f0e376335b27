package blobs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// Unused is how long a blob is kept that nothing refers to: whoever has sent it may be
	// about to submit the task, others may take it from here, and a task that has failed at
	// night may be submitted again in the morning.
	Unused = 24 * time.Hour
	// halfDone is the same of what did not come whole.
	halfDone = time.Hour
	// AtLeast is the same where the disk is nearly full: less than a part of it is free.
	// That is more than what is to stay free of the output of tasks, which is worth more.
	AtLeast         = time.Minute
	nearlyFullShare = 5
)

// Clear drops the blobs that nothing refers to, and what was left half done. It returns those
// that are here, and the bytes that all take.
func (s *Store) Clear(wanted func(ID) bool, now time.Time) (here []ID, bytes int64, err error) {
	return s.ClearKeeping(wanted, func(ID) bool { return false }, now)
}

// smallKept is the size up to which a kept blob stays on a nearly full disk, until the log's
// reserve is at stake. The lines of a task are that small, and its results need them.
const smallKept = 4 << 20

// ClearKeeping is like Clear, but drops a blob for which kept reports true only for lack of
// space, never for its age.
func (s *Store) ClearKeeping(wanted, kept func(ID) bool, now time.Time) (here []ID, bytes int64, err error) {
	files, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	unused := Unused
	if s.nearlyFull() {
		unused = AtLeast
	}
	short := unused == AtLeast && s.Room(0) != nil
	stays := func(id ID, size int64) bool { return kept(id) && (unused == Unused || size <= smallKept && !short) }
	for _, file := range files {
		id, size, err := s.clear(file.Name(), wanted, stays, now, unused)
		if err != nil {
			return here, bytes, err
		}
		if size >= 0 {
			here = append(here, id)
			bytes += size
		}
	}
	return here, bytes, nil
}

// clear drops a file of the store's that nothing needs, if it was not used for so long.
// Size is that of a blob which stays, or -1.
func (s *Store) clear(name string, wanted func(ID) bool, stays func(ID, int64) bool, now time.Time, unused time.Duration) (id ID, size int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path := filepath.Join(s.dir, name)
	info, err := os.Lstat(path)
	if err != nil {
		return id, -1, nil // it has just gone
	}
	word, kind, _ := strings.Cut(name, ".")
	id, bad := ParseID(word)
	age := now.Sub(info.ModTime())
	if bad == nil && kind == "" {
		s.noteLarge(id, info.Size(), info.ModTime())
	}
	switch {
	case bad == nil && kind == "" && wanted(id):
		s.touch(id, now) // it counts as unused from the end of the task on
		return id, info.Size(), nil
	case bad == nil && kind == "" && (age <= unused || s.held[id] > 0 || stays(id, info.Size())):
		return id, info.Size(), nil
	case bad == nil && kind == "":
		return id, -1, s.drop(id)
	case age <= min(unused, halfDone), s.making[name], bad == nil && "."+kind == partOf && s.arriving[id] != nil, bad == nil && "."+kind == sumsOf && s.there(id):
	default:
		if err := os.Remove(path); err != nil {
			return id, -1, fmt.Errorf("what was left half done: %w", err)
		}
	}
	return id, -1, nil
}

func (s *Store) nearlyFull() bool {
	free, size, err := s.disk.Space(s.dir)
	return err == nil && free < min(size/nearlyFullShare, 16<<30)
}

func (s *Store) there(id ID) bool {
	_, err := os.Lstat(s.Path(id))
	return err == nil
}

package blobs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"
)

// ClearPrefixed drops the small blobs that begin with prefix, unless they are needed, held, or
// were used after the given time. The prefix must be the same in all calls.
func (s *Store) ClearPrefixed(prefix string, needed func(ID) bool, usedAfter time.Time) error {
	files, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, file := range files {
		id, bad := ParseID(file.Name())
		if bad == nil && !needed(id) {
			err = cmp.Or(err, s.clearPrefixed(id, prefix, usedAfter)) // the others go nevertheless
		}
	}
	return err
}

func (s *Store) clearPrefixed(id ID, prefix string, usedAfter time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := os.Lstat(s.Path(id))
	if err != nil {
		return nil // it has just gone
	}
	if info.Size() > MaxSmall || info.ModTime().After(usedAfter) || s.held[id] > 0 || s.state(id).lacksPrefix {
		return nil
	}
	file, err := os.Open(s.Path(id))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	start, err := io.ReadAll(io.LimitReader(file, int64(len(prefix))))
	if err != nil {
		return err
	}
	if string(start) != prefix {
		s.state(id).lacksPrefix = true
		return nil
	}
	return s.drop(id)
}

package blobs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// A copyState is what this process knows about the file of a blob. A new file gets a new one.
type copyState struct {
	checked bool // this process has written the file, or read all of it
	synced  bool
}

// state returns the state of a blob. The caller holds the lock.
func (s *Store) state(id ID) *copyState {
	if s.states[id] == nil {
		s.states[id] = &copyState{}
	}
	return s.states[id]
}

// Size returns the size of a blob, and reports whether it is here.
func (s *Store) Size(id ID) (int64, bool) {
	info, err := os.Lstat(s.Path(id))
	if err != nil {
		return 0, false
	}
	return info.Size(), true
}

// Verify reads a blob, and reports whether it is here and undamaged. It deletes a damaged one.
func (s *Store) Verify(ctx context.Context, id ID) bool {
	if !s.Has(id) {
		return false
	}
	r, err := s.Read(id)
	if err != nil {
		return false
	}
	defer func() { _ = r.Close() }() // it was only read
	for piece := 0; err == nil && piece < pieces(r.sums.size); piece++ {
		if ctx.Err() != nil {
			return false
		}
		_, err = s.whole(id, r.file, r.sums, piece, r.buf)
	}
	if errors.Is(err, errDamaged) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if size, here := s.Size(id); !here || size != r.sums.size {
		_ = s.drop(id) // the next use finds it again if that fails
		return false
	}
	s.state(id).checked = err == nil
	return err == nil
}

// Intact is like Verify, but does not read a large blob that this process has written or read.
// A file from before its start may never have been synced, and so have lost its contents.
func (s *Store) Intact(ctx context.Context, id ID) bool {
	size, _ := s.Size(id)
	s.mu.Lock()
	trusted := size > MaxSmall && s.state(id).checked
	s.mu.Unlock()
	return trusted && s.Has(id) || s.Verify(ctx, id)
}

// Last syncs a blob that is here, so that it survives a loss of power. A blob that a task only
// reads needs no sync: the task would notice the damage, and fetch it again.
func (s *Store) Last(id ID) error {
	s.mu.Lock()
	if !s.there(id) {
		s.mu.Unlock()
		return fs.ErrNotExist
	}
	state, paths := s.state(id), []string{s.Path(id), s.Path(id) + sumsOf, s.dir}
	if state.synced {
		paths = nil
	} else if !s.dirSynced {
		paths = append(paths, filepath.Dir(s.dir))
	}
	s.mu.Unlock()
	for _, path := range paths {
		file, err := os.Open(path)
		if err == nil {
			err = s.disk.Sync(file)
			_ = file.Close() // it was not written to
		}
		if err != nil {
			return diskFault(err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.states[id] != state { // the file that was synced has been deleted
		return fs.ErrNotExist
	}
	state.synced, s.dirSynced = true, true
	return nil
}

package blobs

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// A copyState is what this process knows about the file of a blob. A new file gets a new one.
type copyState struct {
	checked bool // this process has written the file, or read all of it
	synced  bool
	// modified is the time that this process last gave the file. Any other shows that
	// another program has written to it.
	modified int64
	// size reveals a write whose modification time a concurrent touch has replaced.
	size int64
	// lacksPrefix spares ClearPrefixed from reading the file again.
	lacksPrefix bool
}

// state returns the state of a blob. The caller holds the lock.
func (s *Store) state(id ID) *copyState {
	if s.states[id] == nil {
		s.states[id] = &copyState{}
	}
	return s.states[id]
}

// modified returns when a file was last modified, or 0.
func modified(path string) int64 {
	info, err := os.Lstat(path)
	if err != nil {
		return 0
	}
	return info.ModTime().UnixNano()
}

// touch records a use of a blob, and reports whether it is here. The caller holds the lock.
func (s *Store) touch(id ID, now time.Time) bool {
	path := s.Path(id)
	before := modified(path)
	if os.Chtimes(path, now, now) != nil {
		return false
	}
	state := s.state(id)
	size, _ := s.Size(id)
	if before != state.modified || size != state.size {
		state.checked, state.synced = false, false
	}
	state.modified, state.size = modified(path), size
	return true
}

// Checked reports whether this process has written or verified a blob since anybody else wrote to it.
func (s *Store) Checked(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.touch(id, time.Now()) && s.state(id).checked
}

// dropDamaged deletes a damaged blob, and says so. The caller holds the lock.
func (s *Store) dropDamaged(id ID) {
	if s.drop(id) == nil && s.Damaged != nil { // the next use finds it again if that fails
		s.Damaged(s.Path(id))
	}
}

// rebuildSums computes the sums of a blob from its contents, and stores them. It deletes the
// blob if they do not give its ID.
func (s *Store) rebuildSums(id ID) (sums, error) {
	file, err := os.Open(s.Path(id))
	if err != nil {
		return sums{}, err
	}
	defer func() { _ = file.Close() }() // it was only read
	var all sums
	for n := int64(PieceSize); n == PieceSize; all.size += n {
		h := sha256.New()
		if n, err = io.CopyN(h, file, PieceSize); err != nil && err != io.EOF {
			return sums{}, err
		} else if n > 0 {
			all.pieces = h.Sum(all.pieces)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isCurrent(id, file) {
		return sums{}, fs.ErrNotExist
	}
	if all.id() != id {
		s.dropDamaged(id)
		return sums{}, errDamaged
	}
	_ = os.WriteFile(s.Path(id)+sumsOf, all.encode(), 0o600) // or else they are computed again
	all = all.remembering()
	s.remember(id, all)
	return all, nil
}

// isCurrent reports whether an open file is still that of a blob. The caller holds the lock.
func (s *Store) isCurrent(id ID, file *os.File) bool {
	opened, _ := file.Stat()
	named, _ := os.Lstat(s.Path(id))
	return os.SameFile(opened, named)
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
		s.dropDamaged(id)
		return false
	}
	s.state(id).checked = err == nil
	return err == nil
}

// Intact is like Verify, but does not read a large blob that this process has written or read.
// A file from before its start may never have been synced, and so have lost its contents.
func (s *Store) Intact(ctx context.Context, id ID) bool {
	size, _ := s.Size(id)
	return size > MaxSmall && s.Checked(id) || s.Verify(ctx, id)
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

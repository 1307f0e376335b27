package handover

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"hb/core"
	"hb/core/daemon/handover/archive"
	"hb/core/files/copies"
	"hb/core/files/replace"
	"hb/core/files/space"
	"hb/core/linux/platform"
)

// An arrival describes a copy that is to be stored.
type arrival struct {
	fence     core.Fence
	pool      string
	written   time.Time // when its first copy was made; zero: now
	announced int64     // its size according to the sender, or 0
	sender    core.NodeID
	again     bool // its worker has handed it over before
}

// create sets room aside for an archive, or fails with errNoRoom. The caller closes the writer.
func (s *Store) create(a arrival) (*partWriter, error) {
	if err := os.MkdirAll(filepath.Join(s.dir, a.pool), 0o700); err != nil {
		return nil, err
	}
	w := &partWriter{store: s, arrival: a}
	return w, w.reserve(space.Amount{Inodes: 1})
}

// fill stores the archive that r gives. The copy can be read when fill returns, but its name outlasts
// a power cut only after Store.sync. An intact copy that is here already stays as it is.
func (w *partWriter) fill(r io.Reader) (err error) {
	w.file, err = os.CreateTemp(filepath.Join(w.store.dir, w.pool), "*"+partSuffix)
	if err != nil {
		return err
	}
	if err := archive.Store(w, r, w.fence); err != nil {
		return err
	}
	stored := archive.NewFile(w.file, w.size, w.fence)
	if _, err := archive.ReadIndex(stored, stored.Size()); err != nil {
		return err
	}
	if !w.written.IsZero() {
		if err := os.Chtimes(w.file.Name(), w.written, w.written); err != nil {
			return err
		}
	}
	if w.store.isIntact(w.fence, io.Discard) {
		return nil
	}
	// Otherwise a power cut could leave the name without the contents.
	if err := w.file.Sync(); err != nil {
		return err
	}
	return w.commit()
}

// sync makes the name of a copy outlast a power cut.
func (s *Store) sync(pool string, f core.Fence) error {
	if err := replace.SyncName(s.path(pool, f)); err != nil {
		return err
	}
	return s.syncPool(pool)
}

// syncPool syncs the directories above that of a pool, once in each run of the node.
func (s *Store) syncPool(pool string) error {
	if _, done := s.synced.Load(pool); done {
		return nil
	}
	if err := errors.Join(replace.SyncName(filepath.Join(s.dir, pool)), replace.SyncName(s.dir)); err != nil {
		return err
	}
	s.synced.Store(pool, true)
	return nil
}

// errNoRoom is the error for a copy that exceeds its pool's share of the disk.
var errNoRoom = errors.New("its disk has no room for them")

// A partWriter writes a file that is not a copy yet, within its pool's share.
type partWriter struct {
	store *Store
	arrival
	file     *os.File
	size     int64
	reserved space.Amount
	awaited  int64 // its part of Store.awaited
	kept     bool
}

// Write implements io.Writer.
func (w *partWriter) Write(b []byte) (int, error) {
	size := w.size + int64(len(b))
	if err := w.reserve(space.Amount{Bytes: amountOf(size).Bytes - w.reserved.Bytes}); err != nil {
		return 0, err
	}
	n, err := w.file.Write(b)
	if size/writebackEvery > w.size/writebackEvery {
		platform.StartWriteback(w.file)
	}
	w.size += int64(n)
	return n, err
}

// reserve counts more against the pool. It fails with errNoRoom unless that fits together with the
// rest of all archives that the pool has announced.
func (w *partWriter) reserve(more space.Amount) error {
	s := w.store
	u, err := s.usage(s.dir)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.load(); err != nil {
		return err
	}
	share, own := s.share(u, w.arrival), s.held[w.pool]
	rest := max(0, amountOf(archive.StoredSize(w.announced)).Bytes-w.reserved.Bytes-more.Bytes)
	awaited := s.awaited[w.pool] - w.awaited + rest
	if own.Bytes+more.Bytes+awaited > share.Bytes {
		return fmt.Errorf("%w: the results of %s may take %d MiB there", errNoRoom, poolText(w.pool), share.Bytes>>20)
	}
	if own.Inodes+more.Inodes > share.Inodes {
		return fmt.Errorf("%w: the results of %s may take %d inodes there", errNoRoom, poolText(w.pool), share.Inodes)
	}
	s.awaited[w.pool] = awaited
	w.awaited = rest
	s.add(w.pool, more.Bytes, more.Inodes)
	w.reserved = space.Amount{Bytes: w.reserved.Bytes + more.Bytes, Inodes: w.reserved.Inodes + more.Inodes}
	return nil
}

// share returns how much the copies of an arrival's pool may take. The caller holds the lock.
func (s *Store) share(u space.Usage, a arrival) space.Amount {
	var others space.Amount
	for pool, held := range s.held {
		if pool != a.pool && held.Inodes > 0 {
			others = space.Amount{Bytes: others.Bytes + held.Bytes, Inodes: others.Inodes + held.Inodes}
		}
	}
	own, reserve := s.held[a.pool], u.Reserve()
	return space.Amount{
		Bytes:  copies.Budget{Free: u.Free.Bytes, Reserve: reserve.Bytes}.Share(own.Bytes, others.Bytes),
		Inodes: copies.Budget{Free: u.Free.Inodes, Reserve: reserve.Inodes}.Share(own.Inodes, others.Inodes),
	}
}

func poolText(pool string) string {
	if pool == membersPool {
		return "other members"
	}
	return "the pool " + pool
}

// commit gives the file the name of its copy, unless another upload has been quicker.
func (w *partWriter) commit() error {
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	path := w.store.path(w.pool, w.fence)
	if _, err := os.Lstat(path); err == nil {
		return nil
	}
	err := os.Rename(w.file.Name(), path)
	w.kept = err == nil
	return err
}

// close closes the file. Unless it has become a copy, close deletes it and frees its part of the share.
func (w *partWriter) close() {
	if w.file != nil {
		_ = w.file.Close() // fill has synced what is kept
	}
	if w.file != nil && !w.kept {
		_ = os.Remove(w.file.Name()) // or else the next run of the node deletes it
	}
	w.store.mu.Lock()
	defer w.store.mu.Unlock()
	w.store.awaited[w.pool] -= w.awaited
	if !w.kept {
		w.store.add(w.pool, -w.reserved.Bytes, -w.reserved.Inodes)
	}
}

package handover

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hb/core"
	"hb/core/daemon/handover/archive"
	"hb/core/files/space"
	"hb/core/tasks/stored"
)

const (
	// membersPool is the name under which the results of members are kept. No pool can have it.
	membersPool = "@members"
	// partSuffix ends the name of a file that is being written.
	partSuffix = ".part"
	// diskBlock is the unit in which files are taken to use the disk.
	diskBlock = 4 << 10
	// writebackEvery is after how many bytes a long file is sent on its way to the disk, so that the
	// final sync is short.
	writebackEvery = 8 << 20
)

// A Store holds the copies on a member's disk, in results/POOL/FENCE below its data directory. It is
// safe for concurrent use.
//
// A copies.Budget says how much of the disk the copies of each pool may use.
type Store struct {
	dir   string
	usage func(dir string) (space.Usage, error)
	// Damaged, if it is set before the first use, is told the file of each copy that is deleted
	// because it is damaged.
	Damaged func(path string)

	synced sync.Map // the pools whose directories outlast a power cut

	mu      sync.Mutex
	held    map[string]space.Amount // by pool, with the files that are being written; nil until loaded
	awaited map[string]int64        // by pool, the bytes that were announced and have yet to arrive
}

// OpenStore returns the store of a data directory. It creates nothing until there is a copy to keep.
func OpenStore(dataDir string) *Store {
	return &Store{dir: filepath.Join(dataDir, "results"), usage: space.Of, awaited: map[string]int64{}}
}

func parseFence(word string) (core.Fence, error) {
	n, err := strconv.ParseUint(word, 10, 64)
	return core.Fence(n), err
}

func (s *Store) path(pool string, f core.Fence) string { return filepath.Join(s.dir, pool, f.String()) }

// amountOf returns what a file of this size takes.
func amountOf(size int64) space.Amount {
	return space.Amount{Bytes: (size + diskBlock - 1) / diskBlock * diskBlock, Inodes: 1}
}

// add changes what a pool holds. The caller holds the lock.
func (s *Store) add(pool string, bytes, inodes int64) {
	s.held[pool] = space.Amount{Bytes: s.held[pool].Bytes + bytes, Inodes: s.held[pool].Inodes + inodes}
}

// load counts the copies once, and deletes the files that an earlier run has not finished. The caller
// holds the lock.
func (s *Store) load() error {
	if s.held != nil {
		return nil
	}
	s.held = map[string]space.Amount{}
	err := s.eachFile(func(pool string, info fs.FileInfo) {
		if strings.HasSuffix(info.Name(), partSuffix) {
			_ = os.Remove(filepath.Join(s.dir, pool, info.Name())) // or else the next run tries again
			return
		}
		s.add(pool, amountOf(info.Size()).Bytes, 1)
	})
	if err != nil {
		s.held = nil
	}
	return err
}

// eachFile visits the files of all pools.
func (s *Store) eachFile(visit func(pool string, info fs.FileInfo)) error {
	pools, err := os.ReadDir(s.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, pool := range pools {
		if pool.IsDir() {
			err = cmp.Or(err, stored.EachEntry(filepath.Join(s.dir, pool.Name()), func(info fs.FileInfo) { visit(pool.Name(), info) }))
		}
	}
	return err
}

// List returns all copies, in any order.
func (s *Store) List() ([]stored.Result, error) {
	var copies []stored.Result
	err := s.eachFile(func(_ string, info fs.FileInfo) {
		fence, err := parseFence(info.Name())
		if err == nil {
			copies = append(copies, stored.Result{Fence: fence, Bytes: amountOf(info.Size()).Bytes, Inodes: 1, Written: info.ModTime().UnixNano()})
		}
	})
	return copies, err
}

// pools returns the pools that have had copies here.
func (s *Store) pools() ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.load()
	return slices.Collect(maps.Keys(s.held)), err
}

// find returns the pool of a copy, or fs.ErrNotExist.
func (s *Store) find(f core.Fence) (pool string, err error) {
	pools, err := s.pools()
	for _, pool := range pools {
		if _, err := os.Lstat(s.path(pool, f)); err == nil {
			return pool, nil
		}
	}
	return "", cmp.Or(err, fs.ErrNotExist)
}

// Drop deletes a copy, if it is there.
func (s *Store) Drop(f core.Fence) error {
	pool, err := s.find(f)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.remove(pool, f, nil)
}

// remove deletes a copy. If only is not nil, it does so only if that is still the copy's file.
func (s *Store) remove(pool string, f core.Fence, only fs.FileInfo) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	info, err := os.Lstat(s.path(pool, f))
	if err != nil || only != nil && !os.SameFile(info, only) {
		return nil // another goroutine has deleted it
	}
	if err := os.Remove(s.path(pool, f)); err != nil {
		return err
	}
	s.add(pool, -amountOf(info.Size()).Bytes, -1)
	return nil
}

// A storedCopy is an open copy. It deletes itself when it turns out to be damaged.
type storedCopy struct {
	archive *archive.File
	store   *Store
	file    *os.File
	info    fs.FileInfo
	pool    string
	fence   core.Fence
}

// open opens a copy, or returns fs.ErrNotExist.
func (s *Store) open(f core.Fence) (*storedCopy, error) {
	pool, err := s.find(f)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(s.path(pool, f))
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	c := &storedCopy{archive.NewFile(file, info.Size(), f), s, file, info, pool, f}
	_, err = archive.ReadIndex(c, c.size())
	if errors.Is(err, archive.ErrMalformed) { // it was checked when it came, so it has been cut short
		c.discard()
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *storedCopy) size() int64 { return c.archive.Size() }

// ReadAt implements io.ReaderAt.
func (c *storedCopy) ReadAt(b []byte, offset int64) (int, error) {
	n, err := c.archive.ReadAt(b, offset)
	if errors.Is(err, archive.ErrDamaged) {
		c.discard()
	}
	return n, err
}

// reader returns a reader of the whole archive.
func (c *storedCopy) reader() *io.SectionReader { return io.NewSectionReader(c, 0, c.size()) }

// discard deletes a copy that is damaged.
func (c *storedCopy) discard() {
	if c.store.remove(c.pool, c.fence, c.info) == nil && c.store.Damaged != nil {
		c.store.Damaged(c.file.Name())
	}
}

func (c *storedCopy) close() {
	_ = c.file.Close() // it was only read
}

// has reports whether a copy is here, and was not cut short. It usually reads only its last bytes.
func (s *Store) has(f core.Fence) bool {
	pool, err := s.find(f)
	if err != nil {
		return false
	}
	if hasEnd(s.path(pool, f)) {
		return true
	}
	c, err := s.open(f) // which deletes a damaged one
	if err == nil {
		c.close()
	}
	return err == nil
}

func hasEnd(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // it was only read
	size, err := file.Seek(0, io.SeekEnd)
	return err == nil && archive.HasEnd(file, size)
}

// isIntact writes all of a copy to w, and reports whether it is here and undamaged.
func (s *Store) isIntact(f core.Fence, w io.Writer) bool {
	c, err := s.open(f)
	if err != nil {
		return false
	}
	defer c.close()
	_, err = io.Copy(w, c.reader())
	return err == nil
}

package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"
)

const (
	// FileName is the name of the file in the data directory.
	FileName = "history.db"

	// growBy is the step by which the file grows; bbolt's own 16 MiB would waste a small disk.
	growBy = 1 << 20
	// unmapAfter is the number of page reads after which the mapped pages are released.
	unmapAfter = 64
)

var (
	errDamaged  = errors.New("the file is damaged")
	errReplaced = fmt.Errorf("%w: it has been deleted or replaced", errDamaged)
	errClosed   = errors.New("the node is stopping")
)

// file is the bbolt database. It is opened when it is first needed.
type file struct {
	path     string
	readOnly bool         // it is neither changed nor repaired
	maxSize  int64        // what can be mapped
	queue    func(*Batch) // DB.Write
	warn     func(string)
	onDamage func(string) // may be nil
	lostAt   atomic.Int64 // when this process has found damage, in Unix nanoseconds
	repairs  atomic.Pointer[Repairs]
	// readFault and writeFault are the errors of the last read and the last write, or nil.
	readFault, writeFault atomic.Pointer[error]

	// mu admits one transaction at a time. When bbolt faults it may keep its locks, for which any
	// other transaction would wait forever.
	mu       sync.Mutex
	source   *os.File    // the file, even if it has lost its name since; nil: not open
	info     fs.FileInfo // of source, when it was last verified or written
	verified scope
	want     manifest // what source must hold; Sums is nil until that is known
	bolt     *bolt.DB // nil: not mapped
	touched  int      // about how many pages were read since the last unmap
	owner    []byte
	closed   bool
}

// guarded calls do, and returns as errDamaged what bbolt makes of bad pages: a panic, or a fault
// in the mapped file.
func guarded(do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", errDamaged, p)
		}
	}()
	return do()
}

func openBolt(path string, readOnly bool) (*bolt.DB, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second, ReadOnly: readOnly, FreelistType: bolt.FreelistMapType})
	if err != nil {
		return nil, explainOpen(path, err)
	}
	db.AllocSize = growBy
	return db, nil
}

// explainOpen adds the path and the likely cause to an error of bolt.Open, which returns those of
// mmap(2) and flock(2) as bare numbers.
func explainOpen(path string, err error) error {
	errno, bare := err.(unix.Errno)
	switch {
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("another program has locked %s: %w", path, err)
	case bare && errno == unix.ENOMEM:
		return fmt.Errorf("cannot map %s into memory: %w; the node may have a limit on its address space", path, err)
	case bare:
		return fmt.Errorf("cannot lock %s or map it into memory: %w; the data directory needs a file system with flock(2) and mmap(2)", path, err)
	}
	if _, named := errors.AsType[*fs.PathError](err); named {
		return err
	}
	return fmt.Errorf("%s: %w", path, err)
}

// use verifies the file as far as needed, and runs a transaction unless do is nil. On damage it
// repairs the file and retries. Without a file it does nothing, unless it writes.
func (f *file) use(within scope, write bool, do func(*bolt.Tx) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	err := f.useLocked(within, write, do)
	if errors.Is(err, errClosed) {
		return err
	}
	switch {
	case write:
		f.writeFault.Store(&err)
		f.readFault.Store(nil) // the write has opened the file, or failed to
	case do != nil:
		f.readFault.Store(&err)
	}
	return err
}

// useLocked is use for a caller that holds mu.
func (f *file) useLocked(within scope, write bool, do func(*bolt.Tx) error) error {
	for repaired := false; ; repaired = true {
		err := f.open(within, write)
		if err == nil && f.source != nil && do != nil {
			err = guarded(func() error { return f.transact(write, do) })
			if db := f.bolt; db != nil && errors.Is(err, errDamaged) {
				f.bolt, f.verified = nil, nothing
				go func() { _ = db.Close() }() // may wait forever; see mu
			} else if db != nil && err != nil {
				err = fmt.Errorf("%s: %w", f.path, err)
				_ = f.unmap() // bbolt is of no more use if it could not extend its mapping
			}
		}
		if !errors.Is(err, errDamaged) || repaired || f.readOnly {
			return err
		}
		if failed := f.rewrite(err); failed != nil {
			return fmt.Errorf("%s: %v, and cannot be written anew: %w", f.path, err, failed)
		}
	}
}

// open opens and verifies the file, if it exists or create is set. The caller holds mu.
func (f *file) open(within scope, create bool) error {
	if f.closed {
		return errClosed
	}
	info, err := os.Stat(f.path)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && f.source == nil && create:
		return f.rewrite(nil)
	case missing && f.source == nil:
		return nil
	case missing, err == nil && f.source != nil && !os.SameFile(info, f.info):
		return errReplaced
	case err != nil:
		return err
	case f.source == nil:
		if f.source, err = os.Open(f.path); err != nil {
			return err
		}
		f.info = info
	}
	changed := info.Size() != f.info.Size() || !info.ModTime().Equal(f.info.ModTime())
	if changed || f.verified < within {
		if err := f.verify(max(within, f.verified)); err != nil {
			return err
		}
		f.info = info
		if changed {
			f.warn(f.path + " was changed by another program, but has all its entries")
		}
	}
	if info.Size() > f.maxSize && !f.readOnly {
		return f.rewrite(nil)
	}
	return nil
}

// verify reads the file, and takes over its manifest if it is sound. The caller holds mu.
func (f *file) verify(within scope) error {
	s := surveyOf(f.source, within)
	f.verified = nothing
	if s.damage != nil {
		return s.damage
	}
	if f.want.Tx != 0 && f.want.Tx != s.tx {
		return errReplaced
	}
	f.verified, f.want.Tx = within, s.tx
	if within == wholeFile {
		f.want.Sums = s.sums
	}
	f.noteRepairs(s.manifest.Repairs)
	return nil
}

func (f *file) transact(write bool, do func(*bolt.Tx) error) (err error) {
	if f.bolt == nil {
		if f.bolt, err = openBolt(f.path, f.readOnly); err != nil {
			return err
		}
	}
	tx, err := f.bolt.Begin(write)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails only after a commit
	if uint64(tx.ID()) != f.want.Tx+uint64(byteOf(write)) {
		return errReplaced
	}
	mapped := tx.Size()
	if err := do(tx); err != nil {
		return err
	}
	if write || f.touched >= unmapAfter {
		f.releasePages(mapped)
	}
	return nil
}

// releasePages takes the pages of the file out of the resident set, where a long scan would leave
// all of them. They stay in the page cache. The length must not exceed the mapping, or the call
// would zero the program's own memory: it is that of a transaction whose number is the known one.
func (f *file) releasePages(length int64) {
	f.touched = 0
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, f.bolt.Info().Data, uintptr(length), unix.MADV_DONTNEED) // only advice
}

// page returns the next entries, and whether a limit has cut them short.
func (f *file) page(bucket Bucket, from []byte, back bool, most int) (found []entry, cut bool, err error) {
	err = f.use(scopeOf(bucket), false, func(tx *bolt.Tx) error {
		found, cut = nil, false
		b := tx.Bucket([]byte(bucket))
		if b == nil {
			return nil
		}
		c, size := b.Cursor(), 0
		next := c.Next
		if back {
			next = c.Prev
		}
		for k, v := seek(c, from, back); k != nil && !cut; k, v = next() {
			e, err := checked(k, v)
			if err != nil {
				return err
			}
			found, size = append(found, e), size+len(v)
			cut = len(found) == most || len(found) > 1 && size >= scanBytes
		}
		f.touched += 1 + size/os.Getpagesize()
		return nil
	})
	return found, cut, err
}

// seek moves a cursor to where a scan begins.
func seek(c *bolt.Cursor, from []byte, back bool) (key, value []byte) {
	if back && from == nil {
		return c.Last()
	}
	key, value = c.Seek(from)
	switch {
	case !back || bytes.Equal(key, from):
		return key, value
	case key == nil:
		return c.Last()
	}
	return c.Prev()
}

// write stores a table in one transaction.
func (f *file) write(table map[Bucket][]entry) error {
	return f.use(wholeFile, true, func(tx *bolt.Tx) error {
		next := manifest{Sums: maps.Clone(f.want.Sums), Repairs: *f.repairs.Load()}
		err := next.commit(tx, table, f.owner)
		if info, failed := f.source.Stat(); failed == nil {
			f.info = info // a commit that fails may have written, too
		}
		if err != nil {
			if readPages(f.source).tx == next.Tx { // only its last sync has failed
				f.want = next
			}
			return err
		}
		f.want = next
		f.mark()
		return nil
	})
}

// store writes entries to a bucket, and adjusts its sum.
func (m *manifest) store(tx *bolt.Tx, bucket Bucket, list []entry) error {
	b, err := tx.CreateBucketIfNotExists([]byte(bucket))
	if err != nil {
		return err
	}
	b.FillPercent = 0.9 // most keys rise with time
	sum, c := m.Sums[bucket], b.Cursor()
	for _, e := range list {
		if key, old := c.Seek(e.key); bytes.Equal(key, e.key) {
			sum -= weight(old)
		}
		if e.value == nil {
			err = b.Delete(e.key)
		} else {
			stored := binary.BigEndian.AppendUint32(e.value[:len(e.value):len(e.value)], checksum(e.key, e.value))
			sum, err = sum+weight(stored), b.Put(e.key, stored)
		}
		if err != nil {
			return err
		}
	}
	if bucket != ownerBucket {
		m.Sums[bucket] = sum
	}
	return nil
}

// commit commits a table together with the manifest, and with the owner unless that is nil.
func (m *manifest) commit(tx *bolt.Tx, table map[Bucket][]entry, owner []byte) error {
	for bucket, list := range table {
		if err := m.store(tx, bucket, list); err != nil {
			return err
		}
	}
	m.Tx = uint64(tx.ID())
	value, err := json.Marshal(m)
	if err != nil {
		return err
	}
	list := []entry{{key: []byte(manifestKey), value: value}}
	if owner != nil {
		list = append(list, entry{key: []byte(ownerBucket), value: owner})
	}
	if err := m.store(tx, ownerBucket, list); err != nil {
		return err
	}
	return tx.Commit()
}

// unmap closes bbolt's view of the file. The caller holds mu.
func (f *file) unmap() (err error) {
	if f.bolt != nil {
		err, f.bolt = f.bolt.Close(), nil
	}
	return err
}

// release closes the file. The caller holds mu.
func (f *file) release() error {
	err := f.unmap()
	if f.source != nil {
		err = cmp.Or(err, f.source.Close())
	}
	f.source, f.verified, f.want = nil, nothing, manifest{}
	return err
}

func (f *file) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return f.release()
}

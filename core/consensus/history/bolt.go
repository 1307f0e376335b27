package history

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
	"golang.org/x/sys/unix"
)

// growBy is the step by which the file grows; bbolt's own 16 MiB would waste a small disk.
const growBy = 1 << 20

var (
	errTruncated = fmt.Errorf("%w: it has been truncated", errDamaged)
	errReplaced  = fmt.Errorf("%w: it has been deleted or replaced", errDamaged)
)

// A boltFile is an open bbolt database. bbolt maps the file and trusts its length, so the length
// is checked here.
type boltFile struct {
	*bolt.DB
	opened fs.FileInfo
	// used is how many bytes the pages take as of the last commit, but no more than are mapped.
	used atomic.Int64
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

// openWhole opens an existing database, unless it has lost its end.
func openWhole(path string, readOnly bool) (*boltFile, error) {
	db, err := openBolt(path, true) // opening for writing reads the free list, which may be cut off
	if err != nil {
		return nil, err
	}
	size, err := db.pagesSize()
	if err == nil && size > db.opened.Size() {
		err = errTruncated
	}
	if err == nil && readOnly {
		return db, nil
	}
	if err = errors.Join(err, db.Close()); err != nil {
		return nil, err
	}
	return openBolt(path, false)
}

// openBolt opens a database. Unless readOnly is set, it creates one that does not exist.
func openBolt(path string, readOnly bool) (*boltFile, error) {
	var db boltFile
	var opened *os.File
	open := func(name string, flag int, mode os.FileMode) (_ *os.File, err error) {
		if opened, err = os.OpenFile(name, flag, mode); err != nil {
			return nil, err
		}
		if db.opened, err = opened.Stat(); err != nil {
			return nil, errors.Join(err, opened.Close())
		}
		return opened, nil
	}
	err := guarded(func() (err error) {
		db.DB, err = bolt.Open(path, 0o600, &bolt.Options{Timeout: time.Second, ReadOnly: readOnly, FreelistType: bolt.FreelistMapType, OpenFile: open})
		return err
	})
	var errno unix.Errno
	switch {
	case err == nil:
		db.AllocSize = growBy
		size, err := db.pagesSize()
		if err != nil {
			return nil, errors.Join(err, db.Close())
		}
		db.used.Store(min(size, db.opened.Size()))
		return &db, nil
	case errors.Is(err, errDamaged): // bbolt has not let go of the file
		return nil, errors.Join(err, unix.Flock(int(opened.Fd()), unix.LOCK_UN), opened.Close())
	case readOnly && db.opened != nil && db.opened.Size() == 0: // bbolt has tried to initialize it
		return nil, errTruncated
	case errors.As(err, &errno), errors.Is(err, bolterrors.ErrTimeout):
		return nil, err
	}
	return nil, fmt.Errorf("%w: %w", errDamaged, err)
}

// pagesSize returns how many bytes the pages take, according to the file's header.
func (db *boltFile) pagesSize() (size int64, err error) {
	err = db.View(func(tx *bolt.Tx) error {
		size = tx.Size()
		return nil
	})
	return size, err
}

// check returns an error if the file was truncated, deleted or replaced since it was opened. Call
// it before each transaction: if bbolt faults while it begins one, it keeps its locks forever.
func (db *boltFile) check() error {
	used := db.used.Load() // before Stat, because a commit may make the file grow
	info, err := os.Stat(db.Path())
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && !os.SameFile(info, db.opened):
		return errReplaced
	case err == nil && info.Size() < used:
		return errTruncated
	}
	return nil // other errors of Stat do not affect the open file
}

// commit commits a transaction, and records the new size.
func (db *boltFile) commit(tx *bolt.Tx) error {
	if tx.Size() != db.used.Load() { // another database was copied into the file
		return errReplaced
	}
	if err := errors.Join(tx.Commit(), db.check()); err != nil {
		return err
	}
	size, err := db.pagesSize()
	if err == nil {
		db.used.Store(size)
	}
	return err
}

// unmap takes the pages of the file out of the resident set, where a long scan would leave all
// of them. They stay in the page cache. The caller is in a transaction, which keeps the mapping
// in place. The length must not come from the file: beyond the mapping, the call would zero the
// program's own memory.
func (db *boltFile) unmap() {
	_, _, _ = unix.Syscall(unix.SYS_MADVISE, db.Info().Data, uintptr(db.used.Load()), unix.MADV_DONTNEED) // only advice
}

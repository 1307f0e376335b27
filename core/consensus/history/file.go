package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"
)

const (
	// FileName is the name of the file in the data directory.
	FileName = "history.db"

	// ownerBucket has the ID of the cluster under the same name.
	ownerBucket = "cluster"
	// derived is the bucket of what is computed from the others. A repair leaves it out.
	derived Bucket = "derived"

	// unmapAfter is the number of page reads after which the mapped pages are released.
	unmapAfter = 64
)

var (
	errDamaged = errors.New("the file is damaged")
	errClosed  = errors.New("the node is stopping")
)

// file is the bbolt database. It is opened when it is first needed.
type file struct {
	path     string
	readOnly bool         // it is neither changed nor repaired
	queue    func(*Batch) // DB.Write
	lostAt   atomic.Int64 // when this process has found entries lost, in Unix nanoseconds
	warn     func(string)
	touched  atomic.Int64 // about how many pages were read since the last unmap
	repairs  atomic.Int64

	mu     sync.RWMutex // held for reading by transactions
	bolt   *boltFile    // nil: not open
	damage error        // why the file must be replaced, if a repair has failed
	owner  []byte
	closed bool
}

func newFile(dataDir string, warn func(string), queue func(*Batch)) *file {
	return &file{path: filepath.Join(dataDir, FileName), warn: warn, queue: queue}
}

// create makes a new file. It gets its name when it is whole, so that a power cut leaves no half.
func (f *file) create(fill func(*bolt.DB) error) error {
	part := f.path + ".part"
	if err := os.RemoveAll(part); err != nil {
		return err
	}
	db, err := openBolt(part, false)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		return store(tx, ownerBucket, []entry{{key: []byte(ownerBucket), value: append([]byte{}, f.owner...)}})
	})
	if err == nil && fill != nil {
		err = fill(db.DB)
	}
	if err = cmp.Or(err, db.Close()); err != nil {
		return errors.Join(err, os.Remove(part))
	}
	if fill != nil {
		if err := os.Rename(f.path, f.path+".damaged"); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := os.Rename(part, f.path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(f.path))
	if err != nil {
		return err
	}
	return cmp.Or(dir.Sync(), dir.Close())
}

// open opens the file if it exists or creation is requested. The caller holds mu.
func (f *file) open(create bool) (err error) {
	if f.closed {
		return errClosed
	}
	if f.bolt != nil {
		return nil
	}
	if _, err = os.Stat(f.path); errors.Is(err, fs.ErrNotExist) {
		if f.damage != nil {
			return f.repair(f.damage)
		}
		if !create || f.readOnly {
			return nil
		}
		err = f.create(nil)
	}
	if err != nil {
		return err
	}
	if f.bolt, err = openWhole(f.path, f.readOnly); errors.Is(err, errDamaged) {
		return f.repair(err)
	}
	return err
}

// use runs a transaction. On damage it repairs the file and retries. Without a file it does
// nothing, unless it writes.
func (f *file) use(write bool, do func(*bolt.Tx) error) error {
	var damaged *boltFile
	var damage error
	for repaired := false; ; {
		f.mu.RLock()
		db := f.bolt
		if db != nil && db != damaged {
			damage = guarded(func() error { return f.transact(db, write, do) })
			f.mu.RUnlock()
			if !errors.Is(damage, errDamaged) || repaired {
				return damage
			}
			damaged, repaired = db, true
		} else {
			f.mu.RUnlock()
		}
		if exists, err := f.ready(write, damaged, damage); err != nil || !exists {
			return err
		}
	}
}

// ready opens the file, or repairs it if it is still the damaged one.
func (f *file) ready(create bool, damaged *boltFile, damage error) (exists bool, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if damaged != nil && f.bolt == damaged {
		err = f.repair(damage)
	} else {
		err = f.open(create)
	}
	return f.bolt != nil, err
}

func (f *file) transact(db *boltFile, write bool, do func(*bolt.Tx) error) error {
	if err := db.check(); err != nil {
		return err
	}
	tx, err := db.Begin(write)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails only after a commit
	if err := do(tx); err != nil {
		return err
	}
	if write || f.touched.Load() >= unmapAfter {
		f.touched.Store(0)
		db.unmap()
	}
	if !write {
		return nil
	}
	id := tx.ID()
	if err := db.commit(tx); err != nil {
		return err
	}
	f.mark(id)
	return nil
}

// checksum returns the checksum that follows a value in the file.
func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
}

// checked returns a copy of a stored key and value.
func checked(key, stored []byte) (entry, error) {
	n := len(stored) - crc32.Size
	if n < 0 || binary.BigEndian.Uint32(stored[n:]) != checksum(key, stored[:n]) {
		return entry{}, fmt.Errorf("%w: a value has the wrong checksum", errDamaged)
	}
	both := append(append(make([]byte, 0, len(key)+n), key...), stored[:n]...)
	return entry{key: both[:len(key):len(key)], value: both[len(key):]}, nil
}

// page returns the next entries, and whether a limit has cut them short.
func (f *file) page(bucket Bucket, from []byte, back bool, most int) (found []entry, cut bool, err error) {
	err = f.use(false, func(tx *bolt.Tx) error {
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
		f.touched.Add(int64(1 + size/os.Getpagesize()))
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
	return f.use(true, func(tx *bolt.Tx) error {
		for bucket, list := range table {
			if err := store(tx, bucket, list); err != nil {
				return err
			}
		}
		return nil
	})
}

func store(tx *bolt.Tx, bucket Bucket, list []entry) error {
	b, err := tx.CreateBucketIfNotExists([]byte(bucket))
	if err != nil {
		return err
	}
	b.FillPercent = 0.9 // most keys rise with time
	for _, e := range list {
		if e.value == nil {
			err = b.Delete(e.key)
		} else {
			err = b.Put(e.key, binary.BigEndian.AppendUint32(e.value[:len(e.value):len(e.value)], checksum(e.key, e.value)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// repair replaces the file by one with all that can still be read of it. The caller holds mu.
func (f *file) repair(damage error) (err error) {
	if f.readOnly {
		return damage
	}
	old := f.bolt
	f.bolt, f.damage = nil, damage
	if old != nil && errors.Is(old.check(), errTruncated) {
		_ = old.Close() // even its header may be gone
		old = nil
	}
	if old == nil {
		old, _ = openBolt(f.path, true) // needs no free list; if it fails too, nothing can be read
	}
	err = f.create(func(fresh *bolt.DB) error {
		if old == nil {
			return nil
		}
		return salvage(old, fresh)
	})
	if old != nil {
		err = cmp.Or(err, old.Close())
	}
	if err != nil {
		return fmt.Errorf("%s is damaged, and cannot be replaced: %w", f.path, err)
	}
	f.damage = nil
	f.repairs.Add(1)
	f.lose(fmt.Sprintf("%s: %v; the node goes on with what it could read, and asks other members for the rest; %s.damaged, if it exists, may be deleted", f.path, damage, FileName))
	f.bolt, err = openBolt(f.path, false)
	return err
}

// salvage copies the sound entries of each bucket, from both its ends as far as its pages allow.
func salvage(old *boltFile, fresh *bolt.DB) error {
	var buckets []Bucket
	_ = guarded(func() error { // those before the damage are copied
		return old.View(func(tx *bolt.Tx) error {
			return tx.ForEach(func(name []byte, _ *bolt.Bucket) error {
				buckets = append(buckets, Bucket(name))
				return nil
			})
		})
	})
	for _, bucket := range buckets {
		if bucket == derived {
			continue
		}
		whole, err := salvageBucket(old, fresh, bucket, false)
		if err == nil && !whole {
			_, err = salvageBucket(old, fresh, bucket, true)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// salvageBucket copies a bucket in one direction, and reports whether it came to the end.
func salvageBucket(old *boltFile, fresh *bolt.DB, bucket Bucket, back bool) (whole bool, err error) {
	var list []entry
	size := 0
	flush := func() {
		err = cmp.Or(err, fresh.Update(func(tx *bolt.Tx) error { return store(tx, bucket, list) }))
		list, size = nil, 0
	}
	damage := guarded(func() error {
		return old.View(func(tx *bolt.Tx) error {
			c := tx.Bucket([]byte(bucket)).Cursor()
			next := c.Next
			if back {
				next = c.Prev
			}
			for k, v := seek(c, nil, back); k != nil && err == nil; k, v = next() {
				if e, bad := checked(k, v); bad == nil {
					list, size = append(list, e), size+len(v)
				}
				if size >= scanBytes {
					flush()
					old.unmap()
				}
			}
			return nil
		})
	})
	flush()
	return damage == nil, err
}

// claim sets the file aside if it is another cluster's, and checks it against its mark.
func (f *file) claim(cluster []byte) error {
	f.mu.Lock()
	f.owner = bytes.Clone(cluster)
	f.mu.Unlock()
	found, _, err := f.page(ownerBucket, nil, false, 1)
	if err != nil {
		return err
	}
	foreign := len(found) > 0 && len(found[0].value) > 0 && !bytes.Equal(found[0].value, cluster)
	if err := f.checkMark(cluster, foreign); err != nil || !foreign {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	db := f.bolt
	f.bolt = nil
	return cmp.Or(db.Close(), os.Rename(f.path, fmt.Sprintf("%s.%x", f.path, found[0].value)))
}

func (f *file) close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	db := f.bolt
	if f.bolt, f.closed = nil, true; db == nil {
		return nil
	}
	return db.Close()
}

package history

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// flushAfter is how long a write stays in memory only, unless the disk fails.
	flushAfter = time.Second
	// scanEntries and scanBytes bound what a scan reads in one transaction.
	scanEntries = 512
	scanBytes   = 1 << 20
)

// A Bucket is a name space of keys.
type Bucket string

// A DB is an ordered key-value store. It is safe for concurrent use.
type DB struct {
	file    *file         // nil: there is none
	written chan struct{} // wakes Run

	flushing   sync.Mutex   // held by Flush, Claim and Verify
	failing    atomic.Bool  // the last flush has failed
	lostBefore atomic.Int64 // see loadLoss

	mu      sync.Mutex
	table   map[Bucket][]entry // what the file does not have yet, sorted by key
	seq     uint64             // of the last write
	pending int                // about the bytes in table
}

// An entry is a key with its value. A nil value says that the key is deleted.
type entry struct {
	key, value []byte
	seq        uint64
}

// Open returns the DB of a data directory. It touches the disk only when it is used. Warn is
// told of damage and of failed writes, from any goroutine.
func Open(dataDir string, warn func(string)) *DB {
	db := Memory()
	db.file = &file{path: filepath.Join(dataDir, FileName), maxSize: maxFileSize, warn: warn, queue: db.Write}
	db.file.repairs.Store(&Repairs{})
	return db
}

// OpenReadOnly returns the DB of a data directory that must stay as it is. Damage is an error.
func OpenReadOnly(dataDir string) *DB {
	db := Open(dataDir, func(string) {})
	db.file.readOnly = true
	return db
}

// Memory returns a DB without a file.
func Memory() *DB { return &DB{table: map[Bucket][]entry{}, written: make(chan struct{}, 1)} }

// A Batch is changes that take effect together. The DB keeps the slices that it is given.
type Batch struct{ changes []change }

type change struct {
	bucket Bucket
	entry
}

// Put sets the value of a key, which must not be empty.
func (b *Batch) Put(bucket Bucket, key, value []byte) {
	if value == nil {
		value = []byte{}
	}
	b.changes = append(b.changes, change{bucket, entry{key: key, value: value}})
}

// Delete removes a key, if it exists.
func (b *Batch) Delete(bucket Bucket, key []byte) {
	b.changes = append(b.changes, change{bucket, entry{key: key}})
}

// Write applies a batch. It does not wait for the disk, so the node's loop may call it.
func (db *DB) Write(b *Batch) {
	if len(b.changes) == 0 {
		return
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	db.seq++
	for _, c := range b.changes {
		c.seq = db.seq
		db.pending += len(c.key) + len(c.value)
		list := db.table[c.bucket]
		switch at, found := search(list, c.key); {
		case c.value == nil && db.file == nil && found:
			list = slices.Delete(list, at, at+1)
		case c.value == nil && db.file == nil:
		case found:
			list[at] = c.entry
		default:
			list = slices.Insert(list, at, c.entry)
		}
		db.table[c.bucket] = list
	}
	select {
	case db.written <- struct{}{}:
	default:
	}
}

func search(list []entry, key []byte) (int, bool) {
	return slices.BinarySearchFunc(list, key, func(e entry, key []byte) int { return bytes.Compare(e.key, key) })
}

// Get returns the value of a key, or nil. It may wait for the disk.
func (db *DB) Get(bucket Bucket, key []byte) ([]byte, error) {
	found, _, err := db.page(bucket, key, false, 1)
	if err != nil || len(found) == 0 || !bytes.Equal(found[0].key, key) {
		return nil, err
	}
	return found[0].value, nil
}

// Scan calls yield with the keys from from upwards, until it returns false. Yield may keep the
// slices but not change them, and may use the DB. A scan takes little memory however long it is,
// and may or may not see what is written meanwhile. It may wait for the disk.
func (db *DB) Scan(bucket Bucket, from []byte, yield func(key, value []byte) bool) error {
	return db.scan(bucket, from, false, yield)
}

// ScanBack is Scan from from downwards. A nil from is the last key.
func (db *DB) ScanBack(bucket Bucket, from []byte, yield func(key, value []byte) bool) error {
	return db.scan(bucket, from, true, yield)
}

func (db *DB) scan(bucket Bucket, from []byte, back bool, yield func(key, value []byte) bool) error {
	var done []byte // the last key that was visited
	for most := 4; ; most = min(4*most, scanEntries) {
		found, more, err := db.page(bucket, from, back, most)
		if err != nil {
			return err
		}
		for _, e := range found {
			if e.value != nil && !bytes.Equal(e.key, done) && !yield(e.key, e.value) {
				return nil
			}
		}
		if !more {
			return nil
		}
		from = found[len(found)-1].key
		done = from
	}
}

// page returns the next entries of table and file together, deleted ones included, and whether
// there may be more. The table is read first: what a flush takes out of it is in the file.
func (db *DB) page(bucket Bucket, from []byte, back bool, most int) (found []entry, more bool, err error) {
	recent := db.recent(bucket, from, back, most)
	var stored []entry
	var cut bool
	if db.file != nil {
		if stored, cut, err = db.file.page(bucket, from, back, most); err != nil {
			return nil, false, err
		}
	}
	full := len(recent) == most
	for len(recent) > 0 && len(stored) > 0 {
		order := bytes.Compare(recent[0].key, stored[0].key)
		if back {
			order = -order
		}
		switch {
		case order > 0:
			found, stored = append(found, stored[0]), stored[1:]
		case order == 0:
			stored = stored[1:]
			fallthrough
		default:
			found, recent = append(found, recent[0]), recent[1:]
		}
	}
	// Past the end of a truncated list, the other list alone would miss entries.
	if len(recent) == 0 && !full {
		found = append(found, stored...)
	} else if len(stored) == 0 && !cut {
		found = append(found, recent...)
	}
	return found, full || cut, nil
}

// recent returns the next entries of the table.
func (db *DB) recent(bucket Bucket, from []byte, back bool, most int) []entry {
	db.mu.Lock()
	defer db.mu.Unlock()
	list := db.table[bucket]
	at, found := search(list, from)
	switch {
	case !back:
		return slices.Clone(list[at:min(len(list), at+most)])
	case from == nil:
		at = len(list)
	case found:
		at++
	}
	list = slices.Clone(list[max(0, at-most):at])
	slices.Reverse(list)
	return list
}

// Repairs returns when the file last lost entries. It never waits.
func (db *DB) Repairs() Repairs {
	if db.file == nil {
		return Repairs{}
	}
	return *db.file.repairs.Load()
}

// Fault returns the error of the last read or write of the file, or nil if both have worked. It never waits.
func (db *DB) Fault() error {
	if db.file == nil {
		return nil
	}
	for _, err := range []*error{db.file.readFault.Load(), db.file.writeFault.Load()} {
		if err != nil && *err != nil {
			return *err
		}
	}
	return nil
}

// Pending returns about how many bytes wait for a flush.
func (db *DB) Pending() int {
	db.mu.Lock()
	defer db.mu.Unlock()
	return db.pending
}

// Flush makes earlier writes durable. After an error all of that is still readable, and
// the next flush tries again.
func (db *DB) Flush() error {
	if db.file == nil {
		return nil
	}
	db.flushing.Lock()
	defer db.flushing.Unlock()
	db.mu.Lock()
	table, seq, pending := maps.Clone(db.table), db.seq, db.pending
	for bucket, list := range table {
		table[bucket] = slices.Clone(list)
	}
	db.mu.Unlock()
	if len(table) == 0 {
		return nil
	}
	err := db.file.write(table)
	if db.failing.Store(err != nil); err != nil {
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	db.pending -= pending
	for bucket, list := range db.table {
		list = slices.DeleteFunc(list, func(e entry) bool { return e.seq <= seq })
		if db.table[bucket] = list; len(list) == 0 {
			delete(db.table, bucket)
		}
	}
	return nil
}

// Run flushes soon after each write, until quit is closed.
func (db *DB) Run(quit <-chan struct{}) {
	for failing := false; ; {
		if !failing {
			select {
			case <-db.written:
			case <-quit:
				return
			}
		}
		select {
		case <-time.After(flushAfter):
		case <-quit:
			return
		}
		err := db.Flush()
		if err != nil && !failing {
			db.file.warn(fmt.Sprintf("this node cannot write its history, and keeps it in memory until it can: %v", err))
		}
		failing = err != nil
	}
}

// Claim says which cluster the history is of. The file of another cluster is set aside. A file
// that was deleted or replaced since the cluster last wrote it is reported. An empty ID, which a
// node has until it has joined, changes nothing.
func (db *DB) Claim(cluster []byte) error {
	if db.file == nil || len(cluster) == 0 {
		return nil
	}
	db.flushing.Lock()
	defer db.flushing.Unlock()
	if err := db.file.claim(cluster); err != nil {
		return err
	}
	return db.loadLoss()
}

// Close flushes and closes the file. The DB must not be used afterwards.
func (db *DB) Close() error {
	if db.file == nil {
		return nil
	}
	err := db.Flush()
	if err == nil {
		err = db.Flush() // the record of a loss that the first has found
	}
	return cmp.Or(err, db.file.close())
}

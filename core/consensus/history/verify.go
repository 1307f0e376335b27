package history

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"
)

// ownerBucket has the ID of the cluster under the bucket's own name, and the manifest.
const ownerBucket Bucket = "cluster"

const manifestKey = "manifest"

// A manifest says what the file must hold. Every transaction writes it.
type manifest struct {
	// Tx is that transaction. hb 0.3 writes no manifest, so one with another number is ignored.
	Tx uint64
	// Sums has the sum of the weights of each bucket's entries.
	Sums map[Bucket]uint64
	Repairs
}

// Repairs has the times, in Unix nanoseconds, at which the file last lost entries of any bucket,
// and of those that hold the records of tasks.
type Repairs struct {
	LostEntries int64 `json:",omitempty"`
	LostRecords int64 `json:",omitempty"`
}

// checksum returns the checksum that follows a value in the file.
func checksum(key, value []byte) uint32 {
	return crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
}

// sound reports whether a stored value has the right checksum.
func sound(key, stored []byte) bool {
	n := len(stored) - crc32.Size
	return n >= 0 && binary.BigEndian.Uint32(stored[n:]) == checksum(key, stored[:n])
}

// checked returns a copy of a stored key and value.
func checked(key, stored []byte) (entry, error) {
	if !sound(key, stored) {
		return entry{}, fmt.Errorf("%w: a value has the wrong checksum", errDamaged)
	}
	n := len(stored) - crc32.Size
	both := append(append(make([]byte, 0, len(key)+n), key...), stored[:n]...)
	return entry{key: both[:len(key):len(key)], value: both[len(key):]}, nil
}

// weight returns what a stored value, or nil, adds to the sum of its bucket.
func weight(stored []byte) uint64 {
	if len(stored) < crc32.Size {
		return 0
	}
	return 1<<32 | uint64(binary.BigEndian.Uint32(stored[len(stored)-crc32.Size:]))
}

// A scope is how much of the file is verified.
type scope int

const (
	nothing   scope = iota
	startup         // the small buckets, which a node reads before it runs
	wholeFile       // all buckets
)

func scopeOf(bucket Bucket) scope {
	if bucket == ownerBucket || bucket == lossBucket || bucket == eventsBucket {
		return startup
	}
	return wholeFile
}

// A survey is the result of reading a file.
type survey struct {
	*pages
	owner    []byte
	manifest manifest // zero: the file has none
	sums     map[Bucket]uint64
	bytes    map[Bucket]int64
	unused   []uint64 // pages
}

// surveyOf reads a file, and compares it with its manifest.
func surveyOf(in *os.File, within scope) *survey {
	s := &survey{pages: readPages(in), sums: map[Bucket]uint64{}, bytes: map[Bucket]int64{}}
	s.each(func(b Bucket) bool { return scopeOf(b) <= within }, func(bucket Bucket, key, stored []byte) {
		var m manifest
		switch value := stored[:len(stored)-crc32.Size]; {
		case bucket != ownerBucket:
			s.sums[bucket] += weight(stored)
			s.bytes[bucket] += int64(elementSize + len(key) + len(stored))
		case string(key) != manifestKey:
			s.owner = bytes.Clone(value)
		case json.Unmarshal(value, &m) == nil && m.Tx == s.tx:
			s.manifest = m
		}
	})
	s.unused = s.freeList()
	if s.owner == nil {
		s.fail("it does not name its cluster")
	}
	for bucket, sum := range s.manifest.Sums {
		if scopeOf(bucket) <= within && s.sums[bucket] != sum {
			s.fail("some entries are missing")
		}
	}
	return s
}

// Verify reads the whole file, and repairs it if it is damaged. Reads go on meanwhile.
func (db *DB) Verify() error {
	f := db.file
	if f == nil {
		return nil
	}
	db.flushing.Lock()
	defer db.flushing.Unlock()
	f.mu.Lock()
	source, verified := f.source, f.verified
	f.mu.Unlock()
	if verified == wholeFile && surveyOf(source, wholeFile).damage != nil {
		f.mu.Lock()
		f.verified = nothing
		f.mu.Unlock()
	}
	return db.Check()
}

// Check is like Verify, but reads the file only if it was never verified, or another program has
// changed it.
func (db *DB) Check() error {
	if db.file == nil {
		return nil
	}
	return db.file.use(wholeFile, false, nil)
}

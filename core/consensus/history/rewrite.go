package history

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/bits"
	"os"
	"slices"
	"time"

	bolt "go.etcd.io/bbolt"

	"golang.org/x/sys/unix"
	"hb/core/files/replace"
)

const (
	// mostBytes32 is how much the records of tasks may take in a 32-bit program, and maxFileSize
	// the largest file that is mapped: their pages may take twice as much. Such a program has room
	// for a mapping of 1 GiB, and bbolt's next size is 2 GiB.
	mostBytes32 = 384 << 20
	mostBytes   = mostBytes32 << (bits.UintSize - 32)
	maxFileSize = mostBytes / 3 * 7

	// compactAbove is how much of the file must be unused, and a third of it, before it is compacted.
	compactAbove = 2 * growBy
)

// Limit returns how many bytes the records of tasks may take, given their share of the disk.
func Limit(share int64) int64 { return min(share, mostBytes) }

// Compact gives the unused pages of the file back to the file system, if they are many. It writes a
// smaller file if that takes at most room bytes, or else makes holes of them.
func (db *DB) Compact(room int64) error {
	f := db.file
	if f == nil {
		return nil
	}
	if err := db.Check(); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.bolt == nil {
		return nil
	}
	stats, size := f.bolt.Stats(), f.info.Size()
	unused := int64(stats.FreePageN+stats.PendingPageN) * int64(f.bolt.Info().PageSize)
	if unused < max(compactAbove, size/3) {
		return nil
	}
	if size-unused+growBy <= room {
		return f.rewrite(nil)
	}
	return f.punch(size - unused)
}

// punch frees the blocks of the unused pages, unless the file takes little more than used bytes.
// It leaves some, so that a commit needs no new blocks. The caller holds mu.
func (f *file) punch(used int64) error {
	out, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	var st unix.Stat_t
	if err = unix.Fstat(int(out.Fd()), &st); err != nil || int64(st.Blocks)*512 < used+2*compactAbove {
		return cmp.Or(err, out.Close())
	}
	s := surveyOf(f.source, wholeFile)
	if s.damage != nil {
		f.verified = nothing
		return out.Close()
	}
	for _, number := range s.unused[min(len(s.unused), int(growBy/s.size)):] {
		if err == nil {
			err = unix.Fallocate(int(out.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, int64(number)*s.size, s.size)
		}
	}
	if info, failed := f.source.Stat(); failed == nil {
		f.info = info
	}
	return cmp.Or(err, out.Close())
}

// rewrite replaces the file by a compact one with all that can be read of it, or creates it. The
// new file gets its name when it is whole, so that a power cut leaves one of the two. damage is why,
// or nil. The caller holds mu.
func (f *file) rewrite(damage error) error {
	old := &survey{pages: &pages{}}
	if f.source != nil {
		old = surveyOf(f.source, wholeFile)
	}
	damage = cmp.Or(damage, old.damage)
	skip := old.excess(f.maxSize)
	if len(skip) > 0 {
		damage = cmp.Or(damage, errors.New("the file is too large for a 32-bit program, which leaves out the oldest records"))
	}
	f.noteRepairs(old.manifest.Repairs)
	next := manifest{Sums: map[Bucket]uint64{}, Repairs: *f.repairs.Load()}
	want := f.want.Sums
	if want == nil {
		want = old.manifest.Sums
	}
	lacks := func(b Bucket) bool { return damage != nil && (want == nil || want[b] != old.sums[b] || skip[b] > 0) }
	lostRecords := lacks(tasksBucket) || lacks(partsBucket) || lacks(derived)
	lost := lostRecords || slices.ContainsFunc(slices.Collect(maps.Keys(want)), lacks)
	if lost {
		next.Repairs = next.after(lostRecords)
	}
	part := f.path + ".part"
	if err := f.copyTo(part, old, skip, &next); err != nil {
		_ = os.Remove(part) // it may not exist
		return err
	}
	if lost {
		_ = os.Remove(f.path + ".damaged")
		_ = os.Link(f.path, f.path+".damaged") // only for whoever wants to look at it
	}
	if err := f.adopt(part, next); err != nil {
		return err
	}
	switch {
	case lostRecords:
		f.lose(fmt.Sprintf("%s: %v; the node goes on with what it could read, and looks for the other records of tasks in its log and on other members; %s.damaged, if it exists, may be deleted", f.path, damage, FileName))
	case lost:
		f.lose(fmt.Sprintf("%s: %v; the node has written it anew with all records of tasks, but may lack events; %s.damaged may be deleted", f.path, damage, FileName))
	case damage != nil:
		f.lose(fmt.Sprintf("%s: %v; the node has written it anew, and lost nothing", f.path, damage))
	}
	return nil
}

// after returns the times of repairs after one more.
func (r Repairs) after(lostRecords bool) Repairs {
	r.LostEntries = max(r.LostEntries+1, time.Now().UnixNano())
	if lostRecords {
		r.LostRecords = r.LostEntries
	}
	return r
}

// noteRepairs takes over the times that are later than the known ones. The caller holds mu.
func (f *file) noteRepairs(r Repairs) {
	known := f.repairs.Load()
	f.repairs.Store(&Repairs{max(known.LostEntries, r.LostEntries), max(known.LostRecords, r.LostRecords)})
}

// excess returns how many of the first bytes of each bucket to leave out, if the pages in use come
// near limit. The keys of these buckets rise with time.
func (s *survey) excess(limit int64) map[Bucket]int64 {
	used := -int64(len(s.unused)) * s.size
	for _, seen := range s.seen {
		used += int64(byteOf(seen)) * s.size
	}
	if used <= limit-limit/8 {
		return nil
	}
	skip := map[Bucket]int64{}
	for _, b := range []Bucket{tasksBucket, partsBucket, idsBucket, expiryBucket} {
		skip[b] = int64(float64(s.bytes[b]) * (1 - float64(limit/2)/float64(used)))
	}
	return skip
}

// copyTo writes a new file with the sound entries of the open one, and completes its manifest.
func (f *file) copyTo(path string, old *survey, skip map[Bucket]int64, m *manifest) (err error) {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	db, err := openBolt(path, false)
	if err != nil {
		return err
	}
	marked, _ := f.readMark() // the numbers go on rising, so that the mark finds an older copy
	if err := cmp.Or(db.Close(), setTx(path, max(old.tx, f.want.Tx, marked))); err != nil {
		return err
	}
	if db, err = openBolt(path, false); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, db.Close()) }()
	db.NoSync, db.NoGrowSync = true, true
	owner := append([]byte{}, old.owner...)
	if len(owner) == 0 {
		owner = append(owner, f.owner...)
	}
	table, size := map[Bucket][]entry{}, 0
	flush := func() {
		if err == nil {
			err = m.commitTable(db, table, owner)
		}
		table, size = map[Bucket][]entry{}, 0
	}
	if f.source != nil {
		readPages(f.source).each(func(b Bucket) bool { return b != ownerBucket && err == nil }, func(bucket Bucket, key, stored []byte) {
			if skip[bucket] > 0 {
				skip[bucket] -= int64(elementSize + len(key) + len(stored))
			} else if e, bad := checked(key, stored); bad == nil && len(key) > 0 {
				table[bucket], size = append(table[bucket], e), size+len(key)+len(stored)
			}
			if size >= scanBytes {
				flush()
			}
		})
	}
	flush()
	return cmp.Or(err, db.Sync())
}

func (m *manifest) commitTable(db *bolt.DB, table map[Bucket][]entry, owner []byte) error {
	tx, err := db.Begin(true)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }() // fails only after a commit
	return m.commit(tx, table, owner)
}

// adopt gives a new file the place of the open one.
func (f *file) adopt(path string, m manifest) error {
	source, err := os.Open(path)
	if err != nil {
		return err
	}
	info, err := source.Stat()
	if err == nil {
		err = os.Rename(path, f.path)
	}
	if err != nil {
		return errors.Join(err, source.Close())
	}
	_ = f.release() // it is replaced
	f.source, f.info, f.verified, f.want = source, info, wholeFile, m
	f.noteRepairs(m.Repairs)
	return replace.SyncName(f.path)
}

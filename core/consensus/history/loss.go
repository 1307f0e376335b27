package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A file that was deleted looks like that of a new node, and an older copy is a sound database. So
// a mark beside the file has the number of its last transaction (8 bytes) and the ID of its cluster.
const markName = "history.mark"

// lossBucket has, under its own name, when the file last lost entries, in Unix nanoseconds.
const lossBucket Bucket = "loss"

func (f *file) markPath() string { return filepath.Join(filepath.Dir(f.path), markName) }

// mark records the last transaction, which is on disk. The mark is not synced: it may be behind the
// file, but is never ahead of it. The caller holds mu.
func (f *file) mark() {
	if len(f.owner) == 0 {
		return
	}
	out, err := os.OpenFile(f.markPath(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil { // or else the next transaction tries again
		_, _ = out.Write(append(binary.BigEndian.AppendUint64(nil, f.want.Tx), f.owner...))
		_ = out.Close()
	}
}

// readMark returns the transaction and the cluster of the mark, or zeros if it is missing or
// implausible.
func (f *file) readMark() (tx uint64, cluster []byte) {
	mark, _ := os.ReadFile(f.markPath())
	if len(mark) < 8 || binary.BigEndian.Uint64(mark) >= 1<<31 {
		return 0, nil
	}
	return binary.BigEndian.Uint64(mark), mark[8:]
}

// claim sets the file aside if it is another cluster's, and reports a loss if it is not the one
// that was last written here.
func (f *file) claim(cluster []byte) error {
	found, _, err := f.page(ownerBucket, nil, false, 1)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if bytes.Equal(f.owner, cluster) {
		return nil
	}
	_ = os.Remove(f.path + ".part") // of a rewrite that was interrupted
	foreign := len(found) > 0 && len(found[0].value) > 0 && !bytes.Equal(found[0].value, cluster)
	if tx, marked := f.readMark(); bytes.Equal(marked, cluster) && f.lostAt.Load() == 0 && (foreign || f.want.Tx < tx) {
		what := "has been replaced by an older or another file"
		if f.source == nil {
			what = "has been deleted"
		}
		f.lose(fmt.Sprintf("%s %s; the node looks for the records of tasks that it lacks in its log and on other members, but its own events in that file are lost", f.path, what))
	}
	if foreign {
		if err := cmp.Or(f.release(), os.Rename(f.path, fmt.Sprintf("%s.%x", f.path, found[0].value))); err != nil {
			return err
		}
		f.noteRepairs(f.repairs.Load().after(true)) // a summary in memory is the other cluster's
	}
	f.owner = bytes.Clone(cluster)
	return nil
}

// lose reports damage and arranges for the time to be stored.
func (f *file) lose(warning string) {
	now := time.Now().UnixNano()
	f.lostAt.Store(now)
	if f.warn(warning); f.onDamage != nil {
		f.onDamage(warning)
	}
	var b Batch
	b.Put(lossBucket, []byte(lossBucket), binary.BigEndian.AppendUint64(nil, uint64(now)))
	f.queue(&b)
}

// OnDamage sets a function that also gets the warnings about damage. Call it before the DB is used.
func (db *DB) OnDamage(record func(warning string)) { db.file.onDamage = record }

// Damaged returns when the file was last found damaged, deleted or replaced, in Unix nanoseconds,
// or 0. It knows of earlier starts after Claim, and never waits.
func (db *DB) Damaged() int64 {
	if db.file == nil {
		return 0
	}
	return cmp.Or(db.file.lostAt.Load(), db.lostBefore.Load())
}

// loadLoss reads the time of a loss that an earlier start has found.
func (db *DB) loadLoss() error {
	value, err := db.Get(lossBucket, []byte(lossBucket))
	if len(value) == 8 {
		db.lostBefore.Store(int64(binary.BigEndian.Uint64(value)))
	}
	return err
}

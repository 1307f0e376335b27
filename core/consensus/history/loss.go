package history

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"
)

// A file that was deleted looks like that of a new node, and an older copy is a sound database. So
// a mark beside the file has the number of its last transaction (8 bytes) and the ID of its cluster.
const markName = "history.mark"

// lossBucket has, under its own name, when the file last lost entries, in Unix nanoseconds.
const lossBucket Bucket = "loss"

func (f *file) markPath() string { return filepath.Join(filepath.Dir(f.path), markName) }

// mark records a transaction that is on disk. The mark is not synced: it may be behind the file,
// but is never ahead of it. The caller holds mu.
func (f *file) mark(transaction int) {
	if len(f.owner) == 0 {
		return
	}
	out, err := os.OpenFile(f.markPath(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err == nil { // or else the next transaction tries again
		_, _ = out.Write(append(binary.BigEndian.AppendUint64(nil, uint64(transaction)), f.owner...))
		_ = out.Close()
	}
}

// checkMark reports a loss if the file differs from the one last written here. The foreign flag
// indicates that the file belongs to another cluster.
func (f *file) checkMark(cluster []byte, foreign bool) error {
	mark, _ := os.ReadFile(f.markPath()) // without one nothing is known
	if len(mark) < 8 || !bytes.Equal(mark[8:], cluster) || f.lostAt.Load() != 0 {
		return nil
	}
	what := "has been deleted"
	err := f.use(false, func(tx *bolt.Tx) error {
		if what = ""; foreign || uint64(tx.ID()) < binary.BigEndian.Uint64(mark) {
			what = "has been replaced by an older or another file"
		}
		return nil
	})
	if err == nil && what != "" {
		f.lose(fmt.Sprintf("%s %s; the node asks other members for the records of tasks that it lacks, but its own events in that file are lost", f.path, what))
	}
	return err
}

// lose reports that the file has lost entries and arranges for the time to be stored.
func (f *file) lose(warning string) {
	now := time.Now().UnixNano()
	f.lostAt.Store(now)
	f.warn(warning)
	var b Batch
	b.Put(lossBucket, []byte(lossBucket), binary.BigEndian.AppendUint64(nil, uint64(now)))
	b.Delete(derived, []byte(summaryKey)) // one that waits for a flush still counts what is lost
	f.queue(&b)
}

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

package store

import (
	"bytes"
	"encoding/binary"

	"hb/core"
	"hb/core/wire"
)

// The checkpoint is a sealed file that repeats the identity and the counter of starts, and says
// how far log and journal are on disk. A start compares the other files with it, and so notices
// one that was replaced by an older copy. It is not synced: it may be behind them, but is never
// ahead. It is removed before the identity changes.
const checkpointName = "checkpoint"

// unrecordedStarts is more than a node is ever started without its checkpoint reaching the disk.
const unrecordedStarts = 1 << 10

// progress begins the content of a checkpoint, little endian. The identity follows.
type progress struct {
	Instance              core.Instance
	Log, Journal          uint64 // numbers of their last frames
	Term, Index, HardTerm uint64 // of the last entry, and of the hard state
	Snapshot              uint64 // index of the newest
}

// checkpoint is what a start has found; zero if the file is missing or damaged.
type checkpoint struct {
	progress
	id *wire.Identity
}

func readCheckpoint(fs FS) checkpoint {
	content, _, _ := readSealed(fs, checkpointName) // empty after an error
	c := checkpoint{id: &wire.Identity{}}
	n, err := binary.Decode(content, binary.LittleEndian, &c.progress)
	if err != nil || wire.Unmarshal(content[n:], c.id) != nil {
		return checkpoint{}
	}
	return c
}

// isOf reports whether the checkpoint belongs to the same node as id.
func (c checkpoint) isOf(id *wire.Identity) bool {
	return c.id != nil && c.id.Node == id.Node && bytes.Equal(c.id.Cluster, id.Cluster)
}

// writeCheckpoint brings the checkpoint up to date. Everything written must be synced.
func (s *Store) writeCheckpoint() {
	w := &s.wal
	content, _ := binary.Append(nil, binary.LittleEndian, progress{s.instance, w.seq, s.journal.seq, w.last.term, w.last.index, w.hard.GetTerm(), s.snap.index})
	want := seal(append(content, wire.Marshal(s.id)...))
	has, _ := readFile(s.fs, checkpointName)
	if bytes.Equal(has, want) {
		return
	}
	open := s.fs.Open
	if len(has) != len(want) || readError(has, 0) != "" {
		open = s.fs.Create
	}
	if f, err := open(checkpointName); err == nil { // or else the next audit tries again
		_, _ = f.WriteAt(want, 0)
		_ = f.Close()
	}
}

// dropCheckpoint removes the checkpoint durably.
func dropCheckpoint(fs FS) error {
	if f, err := fs.Open(checkpointName); err == nil {
		_ = f.Close()
	} else if missing(err) {
		return nil
	}
	if err := fs.Remove(checkpointName); err != nil {
		return err
	}
	return fs.SyncDir("")
}

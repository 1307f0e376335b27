package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// The names in a data directory.
const (
	idName       = "id"
	instanceName = "instance"
	walDir       = "wal"
	journalDir   = "journal"
)

// Open opens a data directory, creates what is missing, and gives what it
// holds. An error is a *core.Fault: CodeBusy when another process has it,
// CodeDenied without permission, CodeConfig when it was written in a newer
// format, CodeIO when the disk fails or the identity itself cannot be read.
// Damage to the log is no error, see Restored.
func Open(fs FS) (*Store, *Restored, error) { return OpenWith(fs, Options{}) }

// OpenDir opens the data directory at a path of this machine, which is made if it is
// not there. The errors are those of Open.
func OpenDir(dir string) (*Store, *Restored, error) {
	files, err := OS(dir)
	if err != nil {
		return nil, nil, err
	}
	return Open(files)
}

// OpenWith is Open with other sizes.
func OpenWith(fs FS, options Options) (*Store, *Restored, error) {
	release, err := fs.Lock()
	if err != nil {
		return nil, nil, fault(fs.Path(""), err)
	}
	if options.Segment == 0 {
		options.Segment = 8 << 20
	}
	if options.Journal == 0 {
		options.Journal = 1 << 20
	}
	s := &Store{fs: fs, release: release, stamps: map[string]stamp{}}
	if _, real := fs.(realFS); real {
		s.lock, _ = os.Stat(fs.Path(LockName)) // it was just opened
	}
	s.wal.chain = chain{fs: fs, dir: walDir, magic: "hb-wal\n\n", size: options.Segment}
	s.journal.chain = chain{fs: fs, dir: journalDir, magic: "hb-jour\n", size: options.Journal}
	s.journal.live = map[uint64][][]byte{}
	r := &Restored{}
	if err := s.restore(r); err != nil {
		s.closeFiles()
		release()
		return nil, nil, err
	}
	return s, r, nil
}

// restore reads everything. What it writes on the way is safe to repeat: the
// next start finds the same again.
func (s *Store) restore(r *Restored) error {
	c := readCheckpoint(s.fs)
	// An older hb may have changed the identity at a later start, and left the checkpoint.
	last, _, _ := readInstance(s.fs)
	if err := s.restoreIdentity(r, c, c.id != nil && last <= c.Instance); err != nil {
		return err
	}
	if s.id == nil || !c.isOf(s.id) || c.id.Raft != s.id.Raft || c.id.Epoch != s.id.Epoch {
		c = checkpoint{}
	}
	if err := s.restoreInstance(r, c); err != nil {
		return err
	}
	if err := s.makeDirs(); err != nil {
		return err
	}
	if s.id == nil {
		// A founding, or a departure, that was not finished.
		where, err := setAside(s.fs)
		if err != nil {
			return err
		}
		if where != "" {
			r.Remarks = append(r.Remarks, fmt.Sprintf("%s had no identity file: its other files are now in %s", s.fs.Path(""), s.fs.Path(where)))
		}
	}
	if err := s.restoreJournal(r, c); err != nil {
		return err
	}
	return s.restoreLog(r, c)
}

// makeDirs makes the subdirectories, and syncs the names that an earlier process gave.
func (s *Store) makeDirs() error {
	for _, dir := range []string{walDir, snapDir, journalDir} {
		if err := s.fs.MkdirAll(dir); err != nil {
			return fault(s.fs.Path(dir), err)
		}
	}
	for _, dir := range []string{"", walDir, snapDir, journalDir} {
		if err := s.fs.SyncDir(dir); err != nil {
			return fault(s.fs.Path(dir), err)
		}
	}
	return nil
}

// restoreIdentity reads the identity, or takes it from a checkpoint that is current.
func (s *Store) restoreIdentity(r *Restored, c checkpoint, current bool) error {
	content, good, err := readSealed(s.fs, idName)
	id := &wire.Identity{}
	if err == nil && wire.Unmarshal(content, id) != nil {
		err = errUnreadable
	}
	switch {
	case current && (missing(err) || err == errUnreadable || err == nil && c.isOf(id) && !proto.Equal(id, c.id)):
		id, content, good = c.id, wire.Marshal(c.id), false
	case missing(err):
		return nil
	case err != nil:
		return s.lost(idName, err)
	}
	if id.Format > format {
		return tooNew(s.fs.Path(idName), id.Format)
	}
	s.id, r.Identity = id, proto.CloneOf(id)
	if good {
		return nil
	}
	r.Remarks = append(r.Remarks, s.fs.Path(idName)+repaired)
	return s.fail(idName, writeSealed(s.fs, idName, content))
}

const repaired = " was damaged, missing or outdated; it was repaired from a second copy"

// lost is the fault of a file without which the node does not know who it is.
func (s *Store) lost(name string, err error) error {
	f := fault(s.fs.Path(name), err)
	if f.Hint == "" {
		f.Hint = "move the directory away and join as a new member (hb join); do not copy an old one back, since a voter would forget its votes"
	}
	return f
}

// restoreInstance raises the counter of starts. One that went back would make
// this node look older than its dead self.
func (s *Store) restoreInstance(r *Restored, c checkpoint) error {
	last, good, err := readInstance(s.fs)
	switch {
	case missing(err) && s.id == nil:
		good = true
	case last < c.Instance && (err == nil || missing(err) || err == errUnreadable):
		last, good = c.Instance+unrecordedStarts, false
	case missing(err):
		return s.lost(instanceName, errors.New("this file is missing, although the directory belongs to a node"))
	case err != nil:
		return s.lost(instanceName, err)
	}
	if !good {
		r.Remarks = append(r.Remarks, s.fs.Path(instanceName)+repaired)
	}
	r.Instance = last + 1
	return s.writeInstance(r.Instance)
}

// readInstance returns the number of the last start, or 0 and an error of readSealed.
func readInstance(fs FS) (last core.Instance, good bool, err error) {
	content, good, err := readSealed(fs, instanceName)
	if len(content) != 4 {
		return 0, false, cmp.Or(err, errUnreadable)
	}
	return core.Instance(binary.LittleEndian.Uint32(content)), good, nil
}

func encodeInstance(i core.Instance) []byte { return binary.LittleEndian.AppendUint32(nil, uint32(i)) }

func (s *Store) writeInstance(to core.Instance) error {
	if err := writeSealed(s.fs, instanceName, encodeInstance(to)); err != nil {
		return fault(s.fs.Path(instanceName), err)
	}
	s.instance = to
	return nil
}

// SkipStarts raises the counter of starts by more than one, durably, for a
// directory that may have forgotten some: it was put back from a backup.
func (s *Store) SkipStarts(n uint32) error { return s.writeInstance(s.instance + core.Instance(n)) }

func (s *Store) restoreJournal(r *Restored, c checkpoint) error {
	j := &s.journal
	f, err := j.load(j.visit, c.Journal)
	if err != nil {
		return err
	}
	if j.newer {
		return newerRecord(s.fs.Path(journalDir))
	}
	if f.damaged == "" && len(j.segs) == 0 {
		if s.id != nil {
			f.damaged = fmt.Sprintf("%s: all segments are missing", s.fs.Path(journalDir))
		} else if err := j.open(0, 0); err != nil {
			return fault(s.fs.Path(journalDir), err)
		}
	}
	if f.lost {
		f.torn, f.damaged = false, f.why
	}
	if f.damaged != "" {
		r.JournalDamaged = core.Faultf(core.CodeIO, "%s", f.damaged)
	}
	if f.torn {
		r.JournalTorn = true
		r.Remarks = append(r.Remarks, f.why+"; this part was dropped: unless the disk damaged it later, the node had not acted on it yet")
	}
	r.Journal, err = j.records()
	return err
}

func (s *Store) restoreLog(r *Restored, c checkpoint) error {
	found, err := listSnapshots(s.fs)
	if err != nil {
		return err
	}
	snap, bad, err := loadSnapshot(s.fs, found)
	if err != nil {
		return err
	}
	w := &s.wal
	f, err := w.load(w.visit, c.Log)
	if err != nil {
		return err
	}
	if w.newer {
		return newerRecord(s.fs.Path(walDir))
	}
	s.snap = metaPosition(snap.GetMetadata())
	if len(bad) == 0 && s.snap.index < c.Snapshot {
		bad = append(bad, s.fs.Path(snapDir)+": the newest snapshot is missing")
	}
	if f.damaged != "" && snap != nil {
		if again, ok := w.salvaged(s.snap, c.Log); ok {
			r.Remarks = append(r.Remarks, f.damaged+"; nothing is lost, because a snapshot covers that part of the log")
			f = again
		}
	}
	rest, superseded, gap := w.settle(s.snap)
	w.entries = slices.Clone(rest)
	s.attached = len(rest) > 0
	none := ""
	if len(w.segs) == 0 && s.id != nil {
		none = s.fs.Path(walDir) + ": all segments are missing"
	}
	s.damaged = cmp.Or(f.damaged, none, gap)
	if s.damaged != "" && gap == s.damaged {
		s.damaged = strings.Join(append(bad, s.fs.Path(snapDir)+": "+gap), "; ")
	}
	if s.damaged != "" {
		r.Damaged = core.Faultf(core.CodeIO, "%s%s", s.damaged, s.keepUnreadable())
	} else if len(bad) > 0 {
		r.Remarks = append(r.Remarks, strings.Join(bad, "; ")+"; the log was complete without it")
	}
	if f.torn {
		r.Remarks = append(r.Remarks, f.why)
		w.doubtful(f.claim, s.id.GetRaft())
	}
	if f.lost {
		r.Lost = core.Faultf(core.CodeIO, "%s", f.why)
		w.doubtful(head{last: position{c.Term, c.Index}, hardTerm: c.HardTerm}, s.id.GetRaft())
	}
	if w.doubt != nil {
		r.Doubt = &Doubt{w.doubt.term, w.doubt.index}
	}
	if err := s.goOn(f, superseded); err != nil {
		return err
	}
	r.Snapshot = snap
	return s.hand(r, rest)
}

// keepUnreadable backs up a log that is about to be given up for a read error, which may pass.
// It returns a clause that says where, or "".
func (s *Store) keepUnreadable() string {
	if _, real := s.fs.(realFS); !real || !strings.Contains(s.damaged, syscall.EIO.Error()) {
		return ""
	}
	to, err := Backup(s.fs)
	if err != nil {
		return fmt.Sprintf(" (the old files cannot be kept: %v)", err)
	}
	return " (the old files are kept in " + to + ")"
}

// goOn makes the log ready for its next frame, unless it is damaged: then it
// stays as it is until the node has a new raft ID.
func (s *Store) goOn(f fate, superseded bool) error {
	w := &s.wal
	var records []*wire.Record
	if superseded {
		records = append(records, markRecord(s.snap))
	}
	switch {
	case s.damaged != "":
		return nil
	case f.salvaged:
		return s.whole(w.rewrite(s.snap))
	case len(w.segs) == 0:
		return s.whole(w.open(0, doubtSize))
	case !f.torn && !superseded:
		return nil
	}
	if err := w.write(records); err != nil {
		return s.whole(err)
	}
	return s.whole(w.sync())
}

// whole makes a fault of an error at the start, where even ErrFull is one.
func (s *Store) whole(err error) error {
	if err == nil {
		return nil
	}
	return fault(s.fs.Path(walDir), err)
}

// hand gives the log as the engine wants it.
func (s *Store) hand(r *Restored, rest []entry) error {
	for _, e := range rest {
		m := &raftpb.Entry{}
		if err := wire.Unmarshal(e.raw, m); err != nil {
			return core.Faultf(core.CodeIO, "%s: entry %d: %v", s.fs.Path(walDir), e.index, err)
		}
		r.Entries = append(r.Entries, m)
	}
	if s.wal.hard == nil {
		return nil
	}
	end := s.snap.index + uint64(len(rest))
	r.Hard = proto.CloneOf(s.wal.hard)
	// The commit index is a hint that may be older than the snapshot, or (in
	// the frame before an entry's own) younger than what was kept.
	r.Hard.Commit = proto.Uint64(min(max(r.Hard.GetCommit(), s.snap.index), end))
	return nil
}

func newerRecord(path string) error {
	return core.Faultf(core.CodeConfig, "%s contains records of a kind that this hb does not know", path).
		WithHint("use the newer hb that wrote it")
}

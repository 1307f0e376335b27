package store

import (
	"errors"
	"os"
	"slices"
	"syscall"

	"go.etcd.io/raft/v3/raftpb"
	"golang.org/x/sys/unix"

	"hb/core/wire"
)

// Altered is the error of Sync, SyncJournal and Audit once another program has deleted, replaced
// or changed a file of the store. Nothing may be confirmed until Rewrite has succeeded.
type Altered string

// Error names the file, and says what happened to it.
func (a Altered) Error() string { return string(a) }

// ErrStale says that Rewrite needs a later snapshot.
var ErrStale = errors.New("the node has not applied all that is committed")

// mostTouches is how often the time of a file may change by itself before a watcher ignores
// times. Some network file systems set them late.
const mostTouches = 3

// A watcher notices changes to files that the store has not made. It does nothing until the first
// Audit.
type watcher struct {
	on      bool
	altered error
	touches int
}

// A stamp is what a file looked like when it was last inspected.
type stamp struct {
	path    string      // set only for a segment that has been active
	info    os.FileInfo // nil: it is new
	written bool        // by the store, since info was taken
}

// inspect compares a file with its stamp, and renews the stamp.
func (w *watcher) inspect(path string, was *stamp) {
	is, err := os.Stat(path)
	switch {
	case w.altered != nil:
	case missing(err):
		w.altered = Altered(path + " was deleted")
	case err != nil: // which says nothing about the file
	case was.info == nil:
		was.info, was.written = is, false
	case !os.SameFile(is, was.info):
		w.altered = Altered(path + " was replaced")
	case is.Size() != was.info.Size():
		w.altered = Altered(path + " was truncated or overwritten")
	case !was.written && w.touches < mostTouches && !is.ModTime().Equal(was.info.ModTime()):
		w.touches++
		w.altered = Altered(path + " was modified")
	default:
		was.info, was.written = is, false
	}
}

// matches reports whether s.path is still the same file, of the same size. It does not ask for the
// file's times: on Linux 6.13 and later, that makes the next sync write the inode, too.
func (s *stamp) matches() bool {
	var is unix.Statx_t
	if s.info == nil || unix.Statx(unix.AT_FDCWD, s.path, 0, unix.STATX_INO|unix.STATX_SIZE, &is) != nil {
		return false
	}
	was := s.info.Sys().(*syscall.Stat_t)
	return is.Ino == was.Ino && unix.Mkdev(is.Dev_major, is.Dev_minor) == uint64(was.Dev) && int64(is.Size) == was.Size
}

// inspectActive checks that the active segment is in its place, and still has the last frame.
func (c *chain) inspectActive() {
	if !c.on {
		return
	}
	s := c.active()
	if s.stamp.path == "" {
		s.stamp.path = c.name(s.number)
	}
	if !s.stamp.matches() {
		c.inspect(s.stamp.path, &s.stamp)
	}
	if c.altered == nil && !c.hasLastFrame() {
		c.altered = Altered(s.stamp.path + " was overwritten")
	}
}

// inspectBeforeWrite looks for the changes that a new frame would hide. Others show after the sync.
func (c *chain) inspectBeforeWrite() {
	s := c.active()
	if c.on && !s.stamp.written {
		c.inspect(c.name(s.number), &s.stamp)
	}
	if c.on && !c.hasLastFrame() {
		c.inspectActive()
	}
	s.stamp.written = true
}

// hasLastFrame reports whether the header of the last frame is still in the active segment.
func (c *chain) hasLastFrame() bool {
	if c.blank() {
		return true
	}
	var b [headSize]byte
	_, _ = c.file.ReadAt(b[:], c.at) // what cannot be read is no header
	h, ok := readHead(b[:], c.active().salt)
	return ok && h.seq == c.seq
}

// Audit checks that every file is as the store has left it, and then updates the checkpoint. From
// the first call on, each sync also checks the file that it has written to. The store must be on
// the real file system, and whatever was synced must have been confirmed to the node.
func (s *Store) Audit() error {
	w, j := &s.wal, &s.journal
	w.on, j.on = true, true
	if s.failed != nil || s.id == nil || s.damaged != "" || s.renewed || w.dirty || j.dirty {
		return nil
	}
	names := []string{idName, instanceName}
	if s.snap.index > 0 {
		names = append(names, snapName(s.snap))
	}
	for _, name := range names {
		was := s.stamps[name]
		w.inspect(s.fs.Path(name), &was)
		s.stamps[name] = was
	}
	for _, c := range []*chain{&w.chain, &j.chain} {
		for i := range c.segs {
			seg := &c.segs[i]
			path, busy := c.name(seg.number), seg.stamp.written
			c.inspect(path, &seg.stamp)
			if c.altered == nil && !seg.scrubber.intact(path, busy) {
				c.altered = Altered(path + " was overwritten")
			}
		}
		if c.altered != nil {
			return c.altered
		}
	}
	w.forget(w.hard.GetCommit())
	s.writeCheckpoint()
	return nil
}

// forget drops the entries up to an index from memory.
func (w *wal) forget(index uint64) {
	w.entries = slices.Clone(slices.DeleteFunc(w.entries, func(e entry) bool { return e.index <= index }))
}

// Rewrite writes all files anew, from memory and a snapshot of what the node has applied. It may be
// called again after ErrStale and ErrFull. A crash leaves the directory no worse than it was.
func (s *Store) Rewrite(meta *raftpb.SnapshotMetadata, body wire.Body) error {
	if err := s.usable(); err != nil {
		return err
	}
	w, at := &s.wal, metaPosition(meta)
	if at.index < s.snap.index || at.index+uint64(len(w.entries)) < w.last.index || at.index > w.last.index {
		return ErrStale
	}
	// Without its lock the directory is gone as a whole, or may be another process's.
	lock, was := watcher{touches: mostTouches}, stamp{info: s.lock}
	lock.inspect(s.fs.Path(LockName), &was)
	if lock.altered != nil {
		return errors.Join(w.altered, s.journal.altered, lock.altered)
	}
	for _, step := range []func() error{
		s.makeDirs,
		func() error { return writeSealed(s.fs, idName, wire.Marshal(s.id)) },
		func() error { return writeSealed(s.fs, instanceName, encodeInstance(s.instance)) },
		func() error { return saveSnapshot(s.fs, meta, body) },
		func() error { return w.rewrite(at) },
		s.journal.restart, func() error { return s.journal.write(nil) }, s.journal.sync,
	} {
		if err := step(); err != nil {
			return s.fail("", err)
		}
	}
	s.snap = at
	clear(s.stamps)
	return nil
}

// restart makes the next frame begin a new segment. All others are removed once it is synced.
func (c *chain) restart() error {
	_ = c.close() // nothing in that file counts any more
	names, err := c.fs.List(c.dir)
	c.segs, c.voids, c.heir, c.altered = nil, nil, heir{}, nil
	c.broken, c.dirty, c.again = true, false, false
	for _, name := range names {
		if number, ok := c.numberOf(name); ok {
			c.voids, c.top = append(c.voids, segment{number: number}), max(c.top, number)
		}
	}
	return err
}

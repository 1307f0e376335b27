package store

import "fmt"

// chain is a log of frames over the segments of one directory. What the frames
// mean is for its user.
type chain struct {
	watcher
	fs    FS
	dir   string
	magic string
	size  int64 // of an ordinary segment; the first ones are shorter

	segs   []segment // oldest first; the last one is active if file is open
	voids  []segment // behind a damage that a resume has passed over
	file   File      // of the active segment; nil: the next frame needs a new one
	broken bool      // the next segment resumes after a tear or damage
	off    int64     // where the next frame goes
	seq    uint64    // number of the last good frame
	top    uint64    // greatest number of a segment
	dirty  bool      // the last frame is not synced
	spare  spare     // of the next segment
	failed error     // what ended this chain
	buf    []byte    // the last frame, as it was written
	at     int64     // where it begins

	// skipped, if set, lets load go on behind damage, which may have included a base.
	skipped func(base bool)

	// A file system that never writes in place (btrfs, ZFS), or that compresses, may
	// find no room for bytes that a file already has.
	heir    heir
	remains int64 // up to here there may be something of a frame that did not fit
	again   bool  // the last frame must be written again before it is synced
}

// heir is a segment that is made, and takes over once the active one is sealed.
type heir struct {
	segment
	file   File // nil: there is none
	sealed bool // the seal is written, but not synced
}

// blank says whether the next frame is the first of its segment, and therefore
// has to restate what older segments say.
func (c *chain) blank() bool { return c.file == nil || c.off == sector }

// open makes room for a frame with such a payload, and for the base in front of
// it where it begins a segment. ErrFull changes nothing.
func (c *chain) open(payload, base int) error {
	if c.failed != nil {
		return c.failed
	}
	if c.heir.file != nil {
		if err := c.succeed(); err != nil {
			return err
		}
	}
	if c.blank() {
		payload += base
	}
	if c.file != nil && c.off+int64(frameSize(payload)+frameSize(0)) <= c.active().size {
		return nil
	}
	if !c.blank() {
		payload += base
	}
	first := c.seq + 1
	if c.file != nil {
		first++ // the seal is a frame too
	}
	seg, file, err := c.create(first, int64(frameSize(payload)))
	if err == ErrFull {
		return err
	} else if err != nil {
		return c.fail(err)
	}
	c.heir = heir{segment: seg, file: file}
	return c.succeed()
}

// succeed seals the active segment and goes on in its heir. After ErrFull it is to be
// called again: the seal may be on the disk, so that the heir must stay.
func (c *chain) succeed() error {
	if err := c.seal(); err != nil {
		return err
	}
	c.segs = append(c.segs, c.heir.segment)
	c.file, c.off, c.top, c.remains = c.heir.file, sector, c.heir.number, 0
	c.heir = heir{}
	return nil
}

// seal ends the active segment: from now on its successor must be there.
func (c *chain) seal() error {
	if c.file == nil {
		return nil
	}
	if !c.heir.sealed {
		if err := c.write(head{kind: kindSeal}); err != nil {
			return err
		}
		c.heir.sealed = true
	}
	if err := c.sync(); err != nil {
		return err
	}
	return c.fail(c.file.Close())
}

// write adds a frame where open made room; it is durable after sync. The first
// frame of a segment is a base or a resume, whatever h says. ErrFull leaves the
// chain as it was, but for what is written over next time.
func (c *chain) write(h head, parts ...[]byte) error {
	c.inspectBeforeWrite()
	h.seq = c.seq + 1
	if c.blank() && h.kind != kindSeal {
		h.kind = kindBase
		if c.broken {
			h.kind = kindResume
		}
	}
	c.buf = appendFrame(c.buf[:0], c.active().salt, h, parts...)
	end := c.off + int64(len(c.buf))
	// Behind the last frame there must be nothing but zeros.
	c.buf = append(c.buf, make([]byte, max(c.remains-end, 0))...)
	if _, err := c.file.WriteAt(c.buf, c.off); err != nil {
		c.remains = max(c.remains, end)
		return c.refused(err)
	}
	if c.on {
		c.active().scrubber.add(c.file, c.off, c.buf[:end-c.off])
	}
	c.at, c.off, c.remains = c.off, end, 0
	c.seq, c.dirty, c.broken = h.seq, true, c.broken && h.kind != kindResume
	return nil
}

// refused is the error of a write or sync that may succeed once there is room; any
// other is final.
func (c *chain) refused(err error) error {
	if noSpace(err) {
		return ErrFull
	}
	return c.fail(err)
}

// sync makes the last frame durable. What a resume passed over can go then. A sync
// that failed proves nothing about what was written before it, so after ErrFull the
// frame is written again.
func (c *chain) sync() error {
	if c.failed != nil || !c.dirty {
		return c.failed
	}
	if c.again {
		if _, err := c.file.WriteAt(c.buf, c.at); err != nil {
			return c.refused(err)
		}
	}
	if err := c.file.Sync(); err != nil {
		c.again = true
		return c.refused(err)
	}
	c.inspectActive()
	c.dirty, c.again = false, false
	for len(c.voids) > 0 {
		if err := c.remove(c.voids[0]); err != nil {
			return err
		}
		c.voids = c.voids[1:]
	}
	return nil
}

func (c *chain) active() *segment { return &c.segs[len(c.segs)-1] }

// drop removes the oldest segments that hold no index from keep on, but never
// the active one.
func (c *chain) drop(keep uint64) error {
	for len(c.segs) > 1 && c.segs[0].high < keep {
		if err := c.remove(c.segs[0]); err != nil {
			return err
		}
		c.segs = c.segs[1:]
	}
	return nil
}

// remove takes one segment away durably, before any later one is touched.
func (c *chain) remove(s segment) error {
	if err := c.fs.Remove(segmentName(c.dir, s.number)); err != nil && !missing(err) {
		return c.fail(err)
	}
	return c.fail(c.fs.SyncDir(c.dir))
}

// fail ends the chain at its first error.
func (c *chain) fail(err error) error {
	if err == nil || c.failed != nil {
		return c.failed
	}
	c.failed = fault(c.fs.Path(c.dir), fmt.Errorf("cannot write to the log: %w", cause(err)))
	return c.failed
}

func (c *chain) close() error {
	c.spare.drop()
	if c.heir.file != nil {
		c.heir.file.Close()
	}
	if c.file == nil {
		return nil
	}
	err := c.file.Close()
	c.file = nil
	return err
}

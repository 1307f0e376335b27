package store

import "hb/core/wire"

// A salvage is a second reading of a damaged log, which skips the damage. It records what the
// skipped frames may have changed and no later frame has restated.
type salvage struct {
	lostHard, lostDoubt, lostLast bool
}

// saw notes what a good frame restates.
func (s *salvage) saw(h head) {
	if h.kind == kindBase || h.kind == kindResume {
		*s = salvage{}
	}
	s.lostLast, s.lostHard = false, s.lostHard && h.hardTerm == 0
}

// salvaged reads a damaged log again. It reports true if the snapshot and the frames behind the
// last damage hold everything: the entries, the hard state and the doubt.
func (w *wal) salvaged(snap position, synced uint64) (fate, bool) {
	again := wal{chain: chain{fs: w.fs, dir: w.dir, magic: w.magic, size: w.size}}
	again.skipped = func(base bool) {
		again.tip, again.entries = tip{}, nil
		again.salvage = salvage{lostHard: true, lostLast: true, lostDoubt: base || again.salvage.lostDoubt}
	}
	f, err := again.load(again.visit, synced)
	if err != nil || f.damaged != "" || again.newer || again.salvage != (salvage{}) || !again.continues(snap) {
		_ = again.close() // the first reading stands
		return fate{}, false
	}
	again.skipped, f.salvaged = nil, true
	*w = again
	return f, true
}

// continues reports whether the log has all entries after a snapshot, and settle can tell
// whether they follow on it or on a log that it has replaced.
func (w *wal) continues(snap position) bool {
	if w.last.index <= snap.index || len(w.entries) == 0 {
		return w.last.index <= snap.index
	}
	first := w.entries[0]
	return first.index <= snap.index || first.index == snap.index+1 && (first.term == snap.term || w.mark == snap.index)
}

// skip finds the next frame behind the damage that ended r in raws[i], and makes the chain expect
// it. It returns its segment and offset, or false.
func (c *chain) skip(raws []raw, i int, r scan) (next, off int, ok bool) {
	if c.skipped == nil {
		return 0, 0, false
	}
	s := &raws[i]
	for off := int(r.off) + headSize; s.damage == "" && r.end == endBad && off < len(s.data); off += headSize {
		if h, _, _, whole := readFrame(s.data[off:], s.salt); whole && h.seq > c.seq+1 {
			c.seq = h.seq - 1
			c.skipped(r.off == sector && s.number > 1) // the first segment begins without a doubt
			return i, off, true
		}
	}
	for next := i + 1; next < len(raws); next++ {
		if n := &raws[next]; n.damage == "" && n.first > c.seq {
			c.seq = n.first - 1
			c.skipped(true)
			return next, sector, true
		}
	}
	return 0, 0, false
}

// rewrite writes the entries after a snapshot to a new segment, and then removes all others.
func (w *wal) rewrite(snap position) error {
	w.forget(snap.index)
	records := []*wire.Record{markRecord(snap)}
	for _, e := range w.entries {
		records = append(records, &wire.Record{Body: &wire.Record_Entry{Entry: e.raw}})
	}
	if err := w.restart(); err != nil {
		return err
	}
	if err := w.write(records); err != nil {
		return err
	}
	return w.sync()
}

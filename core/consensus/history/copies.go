package history

import (
	"encoding/binary"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// This file finds the tasks that own copies which no record mentions. A leaving member hands such
// copies over, usually long after their tasks were indexed.

// Copies are the results that this member holds for other members.
type Copies interface {
	// HasMemberCopies reports whether this member may hold any copy. It must be fast.
	HasMemberCopies() bool
	// HasMemberCopy reports whether this member holds a copy of the results of an attempt.
	HasMemberCopy(core.Fence) bool
}

// SetCopies makes the copies in c expire with their tasks, even if a record is removed before the next
// call of Judge.
func (h *Tasks) SetCopies(c Copies) { h.copies.Store(&c) }

// indexCopies records the owner of each unannounced copy of a task's results that is here.
func (h *Tasks) indexCopies(t *wire.Task, by owner) error {
	c := h.copies.Load()
	if c == nil || !(*c).HasMemberCopies() {
		return nil
	}
	return h.indexUnannounced(t, by, (*c).HasMemberCopy)
}

// indexUnannounced records by as the owner of each attempt of t that indexOutputs skips and for which
// wanted returns true.
func (h *Tasks) indexUnannounced(t *wire.Task, by owner, wanted func(core.Fence) bool) error {
	r := elementReader{db: h.db, of: t}
	for n, e := 0, t; ; {
		for _, a := range e.Attempts {
			if ledger.MayHaveCopies(e, a) || !wanted(core.Fence(a.Fence)) {
				continue
			}
			var b Batch
			b.Put(outputsBucket, binary.BigEndian.AppendUint64(nil, a.Fence), by.encode())
			h.db.Write(&b)
			h.relieve()
		}
		n++
		if n > int(t.Elements) {
			return nil
		}
		var err error
		e, err = r.read(n)
		if err != nil {
			return err
		}
	}
}

// ownBySearch reads all records to find the owners of the copies that still lack one. It searches for
// each copy only once, unless this member is still fetching records.
func (h *Tasks) ownBySearch(s *Sweep) error {
	h.owning.Lock()
	defer h.owning.Unlock()
	sought := map[core.Fence]bool{}
	isNew := false
	for _, o := range s.Outputs {
		if o.Copy && !o.owned && o.Fence.Index() <= s.Applied {
			sought[o.Fence] = true
			isNew = isNew || !h.ownerless[o.Fence]
		}
	}
	if !isNew {
		h.ownerless = sought
		return nil
	}
	complete := !h.Fetching()
	err := h.eachTask(func(r head, t *wire.Task) error {
		if len(sought) == 0 {
			return nil
		}
		return h.change(func() error {
			if value, err := h.db.Get(tasksBucket, r.key); value == nil {
				return err // it has just been removed, which has indexed its copies
			}
			by := ownerOf(t)
			return h.indexUnannounced(t, by, func(f core.Fence) bool {
				if !sought[f] {
					return false
				}
				delete(sought, f)
				s.own(s.find(uint64(f)), by)
				return true
			})
		})
	})
	if err == nil && complete {
		h.ownerless = sought
	}
	return err
}

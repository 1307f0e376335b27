package history

import (
	"cmp"
	"encoding/binary"

	"hb/core"
	"hb/core/consensus/ledger"
)

// Expire deletes the records that have expired by the Unix time now, in nanoseconds, except for the
// last runs that outlast their expiry. Applied is the index of the ledger that last is from.
func (h *Tasks) Expire(now int64, applied uint64, last Spared) error {
	h.expired.Store(now)
	if err := h.change(func() error { return h.forgetThinned(now) }); err != nil {
		return err
	}
	var failed error
	err := h.db.Scan(expiryBucket, nil, func(key, _ []byte) bool {
		if int64(binary.BigEndian.Uint64(key)) >= now {
			return false
		}
		failed = h.change(func() error {
			value, err := h.db.Get(tasksBucket, key[8:])
			if value != nil {
				return h.expireRecord(head{key[8:], value}, applied, last)
			}
			if err == nil { // a repair has lost the record
				var b Batch
				b.Delete(expiryBucket, key)
				h.db.Write(&b)
			}
			return err
		})
		return failed == nil
	})
	return cmp.Or(err, failed, h.change(h.findOldest))
}

func (h *Tasks) expireRecord(r head, applied uint64, last Spared) error {
	t, err := r.task()
	if err != nil {
		return err
	}
	// A node that has not replayed its log yet does not know the last runs.
	mayBeLast := t.Schedule != "" && core.Fence(t.Final).Index() > applied
	if mayBeLast || last.Outlasts(core.TaskID(t.Id), ledger.Expires(t)) {
		return nil
	}
	if err := h.indexCopies(t, ownerOf(t)); err != nil {
		return err
	}
	return h.remove(r)
}

// forgetThinned notes that the records which were deleted early would have expired by now.
func (h *Tasks) forgetThinned(now int64) error {
	if len(h.summary.Thinned) == 0 || now <= h.summary.ThinnedUntil {
		return nil
	}
	h.summary.Thinned = nil
	return h.write(&Batch{})
}

func (h *Tasks) findOldest() error {
	h.summary.Since = 0
	return h.each(nil, func(r head) (bool, error) {
		h.summary.Since = r.submitted()
		return false, nil
	})
}

// delete removes the record of a task, and expires its outputs.
func (h *Tasks) delete(id core.TaskID) error {
	r, err := h.headOf(id)
	if r.value == nil {
		return err
	}
	t, err := r.task()
	if err != nil {
		return err
	}
	expired := owner{task: id, expires: deleted, written: true}
	if err := cmp.Or(h.indexOutputs(t, expired), h.indexCopies(t, expired)); err != nil {
		return err
	}
	return h.remove(r)
}

package history

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// Expire deletes the records that have expired by the Unix time now, in nanoseconds, except for the
// last runs that outlast their expiry. Applied is the index of the ledger that last is from.
func (h *Tasks) Expire(now int64, applied uint64, last LastRuns) error {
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

func (h *Tasks) expireRecord(r head, applied uint64, last LastRuns) error {
	t, err := r.task()
	if err != nil {
		return err
	}
	// A node that has not replayed its log yet does not know the last runs.
	mayBeLast := t.Schedule != "" && core.Fence(t.Final).Index() > applied
	if mayBeLast || last.Outlasts(core.TaskID(t.Id), ledger.Expires(t)) {
		return nil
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
	if err := h.indexOutputs(t, owner{task: id, expires: 1, written: true}); err != nil {
		return err
	}
	return h.remove(r)
}

// Shrink deletes records before their time if they take more than limit bytes: the oldest of the
// jobs that take the most, until a tenth of the limit is free. It spares the last runs of
// schedules, and returns how many records of each job it has deleted.
func (h *Tasks) Shrink(limit, now int64, last LastRuns) (dropped map[string]int64, err error) {
	h.shrinking.Lock()
	defer h.shrinking.Unlock()
	limit = Limit(limit)
	if s, err := h.Summary(); err != nil || s.Bytes <= limit {
		return nil, err
	}
	sizes := map[string]int64{}
	eachTask := func(visit func(head, *wire.Task) error) error {
		return h.each(nil, func(r head) (bool, error) {
			t, err := r.task()
			if err != nil {
				return false, err
			}
			return true, visit(r, t)
		})
	}
	err = eachTask(func(r head, t *wire.Task) error {
		sizes[ledger.Job(t)] += r.size()
		return nil
	})
	if err != nil {
		return nil, err
	}
	left := limit - limit/10
	excess, share := sum(slices.Collect(maps.Values(sizes)))-left, fairShare(slices.Collect(maps.Values(sizes)), left)
	dropped = map[string]int64{}
	return dropped, eachTask(func(r head, t *wire.Task) error {
		job := ledger.Job(t)
		if excess <= 0 || sizes[job] <= share || last.has(t.Id) {
			return nil
		}
		sizes[job], excess = sizes[job]-r.size(), excess-r.size()
		dropped[job] += 1 + int64(t.Elements)
		return h.change(func() error {
			value, err := h.db.Get(tasksBucket, r.key)
			if value == nil {
				return err
			}
			s := &h.summary
			s.Dropped, s.DroppedJob, s.DroppedAt = s.Dropped+1+int64(t.Elements), job, now
			s.Thinned, s.ThinnedUntil = s.Thinned.with(span{0, r.moved()}), max(s.ThinnedUntil, ledger.Expires(t))
			return h.remove(head{r.key, value})
		})
	})
}

func sum(sizes []int64) (total int64) {
	for _, size := range sizes {
		total += size
	}
	return total
}

// fairShare returns the largest size to which the jobs can be cut so that together they take at
// most room. Smaller jobs lose nothing. It sorts sizes.
func fairShare(sizes []int64, room int64) int64 {
	slices.Sort(sizes)
	for i, size := range sizes {
		if share := max(0, room) / int64(len(sizes)-i); size > share {
			return share
		}
		room -= size
	}
	return 1<<63 - 1
}

package history

import (
	"maps"
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// CheckQuotaEvery is after how many bytes of new records their size is compared with the quota.
const CheckQuotaEvery = 256 << 10

// A Quota says how far the records are to shrink.
type Quota struct {
	Bytes int64
	Now   int64 // in Unix nanoseconds
	Spare LastRuns
}

// Shrink deletes records before their time if they take more than limit bytes: the oldest of the
// jobs that take the most, until a tenth of the limit is free. It spares the last runs of
// schedules, and returns how many records of each job it has deleted.
func (h *Tasks) Shrink(limit, now int64, last LastRuns) (dropped map[string]int64, err error) {
	h.shrinking.Lock()
	defer h.shrinking.Unlock()
	q := Quota{Bytes: Limit(limit), Now: now, Spare: last}
	if s, err := h.Summary(); err != nil || s.Bytes <= q.Bytes {
		return nil, err
	}
	return h.evict(q, h.change)
}

// reclaim is called with mu held, after the records have grown by size bytes. A member that catches
// up stores records faster than Shrink deletes them, so reclaim evicts some itself once they exceed
// their quota by a quarter. Below that it leaves the work to Shrink, which does not block readers.
func (h *Tasks) reclaim(size int64) error {
	h.unchecked += size
	if h.OverQuota == nil || size <= 0 || h.unchecked < CheckQuotaEvery {
		return nil
	}
	q, over, err := h.OverQuota(h.summary.Bytes / 5 * 4)
	if err != nil {
		return err
	}
	h.unchecked = 0
	if !over {
		return nil
	}
	dropped, err := h.evict(q, func(do func() error) error { return do() })
	if len(dropped) > 0 {
		h.Reclaimed(q)
	}
	return err
}

// evict deletes records as Shrink describes. The function locked calls its argument with mu held.
func (h *Tasks) evict(q Quota, locked func(func() error) error) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := h.eachTask(func(r head, t *wire.Task) error {
		sizes[ledger.Job(t)] += r.size()
		return nil
	})
	if err != nil {
		return nil, err
	}
	goal := q.Bytes - q.Bytes/10
	all := slices.Collect(maps.Values(sizes))
	excess := sum(all) - goal
	share := fairShare(all, goal)
	dropped := map[string]int64{}
	err = h.eachTask(func(r head, t *wire.Task) error {
		job := ledger.Job(t)
		if excess <= 0 || sizes[job] <= share || q.Spare.has(t.Id) {
			return nil
		}
		sizes[job] -= r.size()
		excess -= r.size()
		return locked(func() error {
			value, err := h.db.Get(tasksBucket, r.key)
			if value == nil || h.summary.Bytes <= goal { // others have deleted records meanwhile
				return err
			}
			dropped[job] += 1 + int64(t.Elements)
			h.summary.noteEvicted(t, r.moved(), q.Now)
			return h.remove(head{r.key, value})
		})
	})
	return dropped, err
}

// eachTask visits the stored tasks, oldest first.
func (h *Tasks) eachTask(visit func(head, *wire.Task) error) error {
	return h.each(nil, func(r head) (bool, error) {
		t, err := r.task()
		if err != nil {
			return false, err
		}
		return true, visit(r, t)
	})
}

// noteEvicted counts a task that was archived at a log index, and is deleted before its time.
func (s *Summary) noteEvicted(t *wire.Task, index uint64, now int64) {
	s.Dropped += 1 + int64(t.Elements)
	s.DroppedJob = ledger.Job(t)
	s.DroppedAt = now
	s.Thinned = s.Thinned.with(span{0, index})
	s.ThinnedUntil = max(s.ThinnedUntil, ledger.Expires(t))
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

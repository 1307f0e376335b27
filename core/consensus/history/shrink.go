package history

import (
	"maps"
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// CheckQuotaEvery is the number of bytes stored between two checks of the quota.
const CheckQuotaEvery = 256 << 10

// A Quota limits the total size of the records.
type Quota struct {
	Bytes int64
	Now   int64  // the time of the eviction, in Unix nanoseconds
	Spare Spared // records that are never evicted
}

// Shrink evicts records if their total size exceeds limit bytes. It evicts the oldest records of
// the largest jobs until a tenth of the limit is free, and spares the last runs of schedules. It
// returns the number of evicted records for each job.
func (h *Tasks) Shrink(limit, now int64, last Spared) (dropped map[string]int64, err error) {
	h.shrinking.Lock()
	defer h.shrinking.Unlock()
	q := Quota{Bytes: Limit(limit), Now: now, Spare: last}
	if s, err := h.Summary(); err != nil || s.Bytes <= q.Bytes {
		return nil, err
	}
	return h.evict(q, h.change)
}

// reclaim evicts records if they exceed their quota by a quarter. This happens when a member catches
// up, and stores records faster than Shrink evicts them. A smaller excess is left to Shrink, which
// does not block readers. The caller holds mu, and has just stored size more bytes.
func (h *Tasks) reclaim(size int64) error {
	h.untilCheck -= size
	if h.OverQuota == nil || size <= 0 || h.untilCheck > 0 {
		return nil
	}
	q, over, err := h.OverQuota(h.summary.Bytes / 5 * 4)
	if err != nil {
		return err
	}
	h.untilCheck = CheckQuotaEvery
	if !over {
		return nil
	}
	dropped, err := h.evict(q, func(do func() error) error { return do() })
	if len(dropped) > 0 {
		h.Reclaimed(q)
	}
	if err != nil {
		return err
	}
	// An eviction scans all records, and frees nothing if they are spared. This amortizes its cost.
	h.untilCheck = h.summary.Bytes / 4
	return nil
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

// noteEvicted records the eviction of t, which was archived at the given log index.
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

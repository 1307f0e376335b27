package directory

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// KeepTombstones limits the tombstones.
const KeepTombstones = 10_000

// Tombstones returns the tombstones, the oldest first. The caller must not modify the slice.
func (v *View) Tombstones() []*wire.Tombstone { return v.tombstones }

// Forgotten returns the tombstone of a machine, and whether there is one.
func (v *View) Forgotten(id core.NodeID) (*wire.Tombstone, bool) {
	tombstone, ok := v.tombstoneByID[id]
	return tombstone, ok
}

// TombstoneOf returns the tombstone with the node ID or the Raft ID of a row, and whether there is one.
func (v *View) TombstoneOf(row *wire.Row) (*wire.Tombstone, bool) {
	if tombstone, ok := v.Forgotten(core.NodeID(row.Id)); ok {
		return tombstone, true
	}
	for _, tombstone := range v.tombstones {
		if row.Raft != 0 && tombstone.Raft == row.Raft {
			return tombstone, true
		}
	}
	return nil, false
}

// AddTombstone adds the tombstone of a machine that has none, and evicts another if there are too many.
func (t *Table) AddTombstone(level core.Features, tombstone *wire.Tombstone) {
	t.tombstones = append(t.tombstones, tombstone)
	t.tombstoneByID[core.NodeID(tombstone.Node)] = tombstone
	if len(t.tombstones) > KeepTombstones {
		i := t.tombstoneToEvict(level)
		delete(t.tombstoneByID, core.NodeID(t.tombstones[i].Node))
		t.tombstones = slices.Concat(t.tombstones[:i], t.tombstones[i+1:]) // readers share the old slice
	}
}

// evictsByPool reports whether the pool with the most records loses one first, so that a pool with
// much turnover cannot push out the records of the others. Otherwise only the age counts.
func evictsByPool(level core.Features) bool { return level >= core.FeaturesPoolShares }

// tombstoneToEvict returns the index of a worker's tombstone, or of the oldest if no worker has one.
func (v *View) tombstoneToEvict(level core.Features) int {
	counts := map[string]int{}
	for _, tombstone := range v.tombstones {
		if tombstone.Pool != "" {
			counts[tombstone.Pool]++
		}
	}
	largest := largestPool(counts)
	for i, tombstone := range v.tombstones {
		eligible := tombstone.Pool == largest || !evictsByPool(level)
		if tombstone.Pool != "" && eligible {
			return i
		}
	}
	return 0
}

// PruneLeft deletes rows of machines that have left, so that at most keep of members remain, and as
// many of workers.
func (t *Table) PruneLeft(level core.Features, keep int) {
	t.memberIDs = t.prune(level, keep, t.memberIDs)
	t.workerIDs = t.prune(level, keep, t.workerIDs)
}

// prune prunes the rows of ids, and returns the IDs that remain.
func (t *Table) prune(level core.Features, keep int, ids []core.NodeID) []core.NodeID {
	var left []*wire.Agreed
	counts := map[string]int{}
	for _, id := range ids {
		if m := t.rows[id]; m.State == Left {
			left = append(left, m)
			counts[m.Row.Pool]++
		}
	}
	if len(left) <= keep {
		return ids
	}
	// The sort is stable, so that all members order the machines alike that left in one entry.
	slices.SortStableFunc(left, func(a, b *wire.Agreed) int { return cmp.Compare(a.Index, b.Index) })
	for len(left) > keep {
		i := 0
		if evictsByPool(level) {
			pool := largestPool(counts)
			counts[pool]--
			i = slices.IndexFunc(left, func(m *wire.Agreed) bool { return m.Row.Pool == pool })
		}
		delete(t.rows, core.NodeID(left[i].Row.Id))
		left = slices.Delete(left, i, i+1)
	}
	return slices.DeleteFunc(ids, func(id core.NodeID) bool { return t.rows[id] == nil })
}

// largestPool returns the pool with the greatest count, and of equals the first by name.
func largestPool(counts map[string]int) string {
	largest := ""
	for pool, n := range counts { // the result is the same in any order
		winsTie := n == counts[largest] && pool < largest
		if n > counts[largest] || winsTie {
			largest = pool
		}
	}
	return largest
}

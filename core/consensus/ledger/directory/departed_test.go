package directory

import (
	"slices"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestTombstonesAreBounded(t *testing.T) {
	d := New()
	for n := range uint64(KeepTombstones) + 5 {
		d.AddTombstone(0, &wire.Tombstone{Node: n + 1, Raft: n + 1})
	}
	if _, kept := d.Forgotten(5); kept || len(d.tombstones) != KeepTombstones || len(d.tombstoneByID) != KeepTombstones {
		t.Fatalf("%d tombstones, %d in the index, the fifth is kept: %t; want the newest %d", len(d.tombstones), len(d.tombstoneByID), kept, KeepTombstones)
	}
}

func TestTheLargestPoolLosesItsOldestRowFromLevel10On(t *testing.T) {
	for level, want := range map[core.Features][]core.NodeID{9: {2, 3}, 10: {1, 3}} {
		d := New()
		for i, pool := range []string{"small", "large", "large"} {
			d.Put(&wire.Agreed{Row: &wire.Row{Id: uint64(i + 1), Name: "w", Pool: pool}, State: Left, Index: uint64(i)})
		}
		d.PruneLeft(level, 2)
		if got := d.WorkerIDs(); !slices.Equal(got, want) {
			t.Errorf("level %d: the rows are %v, want %v", level, got, want)
		}
	}
}

package copies

import (
	"slices"

	"hb/core"
)

// A Budget describes a member's disk, in bytes or in inodes.
//
// A member accepts results only while twice the log's reserve stays free, and deletes one early only
// when the log or a task lacks room. So what it has accepted never causes a deletion.
type Budget struct {
	Free    int64
	Reserve int64 // for the log
}

// Share returns the most that the results of a pool may take, given what they and those of the
// other pools take now. It is a fraction of the room that the others have left, so some always remains
// for the next pool and for the member's own tasks (Choudhury and Hahne, "Dynamic queue length
// thresholds for shared-memory packet switches", 1998).
func (b Budget) Share(own, others int64) int64 {
	room := max(0, b.Free+own-2*b.Reserve)
	if others == 0 {
		return room / 2
	}
	return room / 3
}

// Lack returns how much must be deleted so that need is freed and the reserve is free. With margin
// it aims at twice the reserve, so that the next task does not need another deletion.
func (b Budget) Lack(need int64, margin bool) int64 {
	lack := max(0, need, b.Reserve-b.Free)
	if lack > 0 && margin {
		return max(lack, 2*b.Reserve-b.Free)
	}
	return lack
}

// Worth orders what a machine deletes when its disk is short. The lowest goes first.
type Worth int8

// The worths.
const (
	// Spare is a copy that another member has too, and is going to keep.
	Spare Worth = iota - 1
	// Plain is an output that is not meant to have copies, or that a worker has handed over.
	Plain
	// Shared is a copy that only members have which are drained, or may be deleting theirs.
	Shared
	// Last is a result that no other member is known to have.
	Last
)

// WorthOf returns the worth of the copy on r.Self, given the members that have one.
//
// Two members must never delete a result because of each other. So the members take turns: from before its
// own question until it has deleted, each refuses the question of another that wants to delete.
func WorthOf(key Key, r Roster, holders []core.NodeID) Worth {
	worth := Last
	for _, m := range r.Members {
		if m.ID == r.Self || !slices.Contains(holders, m.ID) {
			continue
		}
		if !m.Drained {
			return Spare
		}
		worth = Shared
	}
	return worth
}

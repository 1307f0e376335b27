package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// A client chooses the ID of its task. The IDs of the task's elements and of its failure hook are
// derived from that one, so a client that counts its IDs can make two records meet. From
// core.FeaturesOwnIDs on, such a task is refused. duplicates.go handles those that were accepted before.

// CheckIDs refuses a new task unless its ID, and all IDs that derive from it, are free.
func (s *State) CheckIDs(id core.TaskID, spec *wire.Spec) *wire.Verdict {
	elements := spec.GetArray()
	if spec.GetAll() {
		targets, _ := s.split(spec)
		elements = uint32(len(targets))
	}
	if spec.GetAll() && s.features >= core.FeaturesAwaitedIDs { // a scheduled run may wait for those that are down
		targets, _ := s.splitAmong(spec, func(*wire.Agreed) bool { return true })
		elements = max(elements, uint32(len(targets)))
	}
	elements = min(elements, MaxItems)
	hook := spec.GetOnFailure() != ""
	other := cmp.Or(s.tasks.claimant(id, elements, hook), derivedIDs{s}.claimant(id, elements, hook))
	if other == nil {
		return nil
	}
	return idInUse(id, other.record())
}

// refuseIDs is CheckIDs at the levels at which the log enforces it.
func (s *State) refuseIDs(id core.TaskID, spec *wire.Spec) *wire.Verdict {
	if s.features < core.FeaturesOwnIDs {
		return nil
	}
	return s.CheckIDs(id, spec)
}

func idInUse(id core.TaskID, other *wire.Task) *wire.Verdict {
	v := refuse(core.CodeBadInput, "the ID %v is too close to that of task %s: elements and failure hooks get the IDs next to their task's", id, Name(other))
	v.Hint = "submit it without an ID, or choose the last four bytes of each ID at random"
	return v
}

// claimant returns a task that has, or will need, one of the IDs of a task with so many elements.
// It returns nil if there is none. A record with the ID itself is the caller's to look for.
func (x *index) claimant(id core.TaskID, elements uint32, hook bool) *entry {
	// FollowUpID is its own inverse, so this finds both a task in the place of the new hook,
	// and one whose hook would be in the place of the new task.
	if e := x.find(FollowUpID(id)); e != nil && (hook || e.task.GetN() == 0 && e.task.GetSpec().GetOnFailure() != "") {
		return e
	}
	for n := uint32(1); n <= elements; n++ {
		if e := x.byID[ElementID(id, n)]; e != nil {
			return e
		}
	}
	for _, parent := range x.growing[rest(id)] {
		if parent.id() != id && overlaps(parent.id(), plannedElements(parent.task), id, elements) {
			return parent
		}
	}
	return nil
}

// overlaps reports whether task a or one of its m elements shares an ID with task b or one of its n.
// The IDs a and b differ only in their last four bytes.
func overlaps(a core.TaskID, m uint32, b core.TaskID, n uint32) bool {
	distance := binary.BigEndian.Uint32(a[len(a)-4:]) ^ binary.BigEndian.Uint32(b[len(b)-4:])
	if distance > m+n { // i XOR j is never more than i+j
		return false
	}
	for i := range min(m, n) + 1 {
		if i^distance <= max(m, n) {
			return true
		}
	}
	return false
}

// plannedElements returns how many elements an open task will have, as far as that is known.
func plannedElements(t *wire.Task) uint32 { return max(t.Spec.Array, t.Elements) }

// grows reports whether an open task has elements without a record yet.
func grows(t *wire.Task) bool { return isParent(t) && (t.Held || t.Elements < t.Spec.Array) }

// noteGrowing enters an open task in x.growing, if it belongs there.
func (x *index) noteGrowing(e *entry) {
	if !grows(e.task) {
		return
	}
	key := rest(e.id())
	at, _ := slices.BinarySearchFunc(x.growing[key], e, compareSubmitted)
	x.growing[key] = slices.Insert(x.growing[key], at, e)
}

// forgetGrowing undoes noteGrowing.
func (x *index) forgetGrowing(e *entry) {
	if grows(e.task) {
		removeFrom(x.growing, rest(e.id()), e)
	}
}

// removeFrom removes e from the list under a key, and the key with its last entry.
func removeFrom(lists map[core.TaskID][]*entry, key core.TaskID, e *entry) {
	lists[key] = slices.DeleteFunc(lists[key], func(other *entry) bool { return other == e })
	if len(lists[key]) == 0 {
		delete(lists, key)
	}
}

func compareSubmitted(a, b *entry) int { return a.submitted().compare(b.submitted()) }

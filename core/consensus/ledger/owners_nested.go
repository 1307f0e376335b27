package ledger

import (
	"hb/core"
	"hb/core/wire"
)

// Root's commands run as the user hb, so what they submit is signed by that user and has none of root's rights.
// But it is still root's work. It shares root's keys, and the schedules of administrators hear it.

// TaskUser is the user whom root's commands run as.
const TaskUser = "hb"

// ByRootsTask reports whether one of root's tasks has submitted a spec. A node marks such a spec by
// leaving OwnersOnly false, whereas it sets that field for all other processes of TaskUser.
func ByRootsTask(spec *wire.Spec) bool { return spec.GetBy() == TaskUser && !spec.OwnersOnly }

// isAdminsWork reports whether an administrator or one of root's tasks has submitted a spec.
func isAdminsWork(spec *wire.Spec) bool { return ByAdmin(spec) || ByRootsTask(spec) }

// SameParty is like SameOwner, but counts root's tasks among the administrators.
func SameParty(a, b *wire.Spec) bool { return SameOwner(a, b) || isAdminsWork(a) && isAdminsWork(b) }

// reclaims reports whether an administrator sets a schedule that one of root's tasks had set. That
// is a change even with the same definition, because the schedule gains the administrator's rights.
func (s *State) reclaims(want, old *wire.Schedule) bool {
	return s.features >= core.FeaturesUsersApart && ByAdmin(want.Spec) && ByRootsTask(old.Spec) && !ByAdmin(old.Spec)
}

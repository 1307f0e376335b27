package cluster

import (
	"slices"

	"hb/core"
	"hb/core/membership/member"
)

// TooOld reports whether a machine whose hb has this level is too old to work with this node.
func (v View) TooOld(level core.Features) bool { return level < v.Self().Features.Oldest() }

// LogTooOld reports whether the ledger still applies commands by the rules of a release that is too
// old. The empty ledger of a new cluster does not count.
func (v View) LogTooOld() bool {
	level := v.Ledger().Features()
	return v.TooOld(level) && (level > 0 || len(v.Ledger().Directory().MemberIDs()) > 0)
}

// TooOldMembers returns the sorted names of the members that run, and are too old.
func (v View) TooOldMembers() (names []string) {
	v.Table().Each(func(row member.Row) bool {
		if v.TooOld(row.Features) && v.Status(row.ID) == core.Alive {
			names = append(names, row.Name)
		}
		return true
	})
	slices.Sort(names)
	return names
}

// Shuns reports whether this node shares neither the log nor tasks with a member. To Raft that is a
// partition, so the side with a majority goes on.
//
// A member that is too old is shunned, because its vote could elect a leader whose first entry would
// stop it. While such a member follows the log, so are the members of the last release: they would
// pass this node's commands and results on to it.
func (v View) Shuns(id core.NodeID) bool {
	row, known := v.Table().Get(id)
	switch {
	case !known || row.Features >= v.Self().Features:
		return false
	case v.TooOld(row.Features):
		return true
	}
	return v.LogTooOld() && len(v.TooOldMembers()) > 0
}

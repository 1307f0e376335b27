package blobs

import (
	"hb/core"
	"hb/core/files/copies"
)

// MaxSmall is the size of the largest blob that the voters keep.
const MaxSmall = copies.MaxSmall

// Rank sorts members by how much a blob belongs to each.
func Rank(id ID, members []core.NodeID) []core.NodeID { return copies.Rank(copies.Key(id), members) }

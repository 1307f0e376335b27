package blobs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"hb/core"
)

// Copies is how many members keep a blob.
const Copies = 2

// Rank sorts members by how much a blob belongs to each; the first Copies of those that are
// up keep it.
func Rank(id ID, members []core.NodeID) []core.NodeID {
	type ranked struct {
		member core.NodeID
		by     [sha256.Size]byte
	}
	all := make([]ranked, len(members))
	for i, m := range members {
		all[i] = ranked{m, sha256.Sum256(binary.BigEndian.AppendUint64(id[:], uint64(m)))}
	}
	slices.SortFunc(all, func(a, b ranked) int {
		return cmp.Or(bytes.Compare(b.by[:], a.by[:]), cmp.Compare(a.member, b.member))
	})
	out := make([]core.NodeID, len(all))
	for i, r := range all {
		out[i] = r.member
	}
	return out
}

// MaxSmall is the size of the largest blob that is read again each time it is counted as a copy.
const MaxSmall = 1<<20 + 64<<10

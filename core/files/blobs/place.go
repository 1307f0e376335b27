package blobs

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"hb/core"
)

// MaxSmall is the size of the largest blob that the voters keep: 1 MiB of files, and room for the
// headers of their bundle.
const MaxSmall = 1<<20 + 64<<10

// Rank sorts members by how much a blob belongs to each.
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

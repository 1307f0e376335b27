package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"hb/core"
	"hb/core/wire"
)

// keepDigests is for how many entries the digest is remembered at least.
const keepDigests = 512

// digests is a hash chain over the entries with commands. Index and term alone do not
// identify an entry: a voter that lost its votes may elect a second leader in one term.
// Only sum is replicated state.
type digests struct {
	sum     uint64
	since   uint64   // the index from which sum holds
	earlier []digest // oldest first; each holds until the next
}

type digest struct{ since, sum uint64 }

// addToDigest chains the entry that is being applied. Its time, in nanoseconds, tells it
// from another entry at the same index.
func (s *State) addToDigest(e *wire.Entry) {
	if s.features < core.FeaturesDigest {
		return
	}
	d := &s.digests
	if len(d.earlier) == 2*keepDigests {
		d.earlier = append(d.earlier[:0], d.earlier[keepDigests:]...)
	}
	d.earlier = append(d.earlier, digest{d.since, d.sum})
	var b [32]byte
	for i, v := range [...]uint64{d.sum, s.applied, uint64(e.WallNanos), uint64(len(e.Commands))} {
		binary.LittleEndian.PutUint64(b[8*i:], v)
	}
	d.sum, d.since = xxhash.Sum64(b[:]), s.applied
}

// Digest returns the digest of the log up to an index. It is known for the applied index
// and some hundred before it, from feature level 6 on.
func (s *State) Digest(index uint64) (sum uint64, known bool) {
	d := &s.digests
	if index >= d.since {
		return d.sum, index <= s.applied && d.sum != 0
	}
	next, _ := slices.BinarySearchFunc(d.earlier, index+1, func(e digest, index uint64) int { return cmp.Compare(e.since, index) })
	if next == 0 {
		return 0, false
	}
	return d.earlier[next-1].sum, d.earlier[next-1].sum != 0
}

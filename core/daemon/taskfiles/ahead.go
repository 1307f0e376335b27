package taskfiles

import (
	"slices"

	"hb/core/consensus/ledger"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/wire"
)

// This file sends the files of a task for all members to those members, before their attempts ask for them.

// maxAhead is how many members get the files in this way.
const maxAhead = 256

// selectedBy returns the other members that a task for all members selects. It returns nil for any other task. If the
// task is for a pool, all members count, because its workers fetch from them.
func (c cluster) selectedBy(spec *wire.Spec) []Peer {
	if !spec.All {
		return nil
	}
	return slices.DeleteFunc(withoutSelf(c.up), func(p Peer) bool {
		isListed := len(spec.Among) == 0 || slices.Contains(spec.Among, uint64(p.ID))
		return spec.Pool == "" && !(isListed && ledger.MeantFor(spec, &wire.Row{Tags: c.tags[p.ID]}))
	})
}

// aheadOf returns the members that get a blob of a task ahead of their attempts.
func (c cluster) aheadOf(id blobs.ID, size int64, spec *wire.Spec) []Peer {
	ahead := c.selectedBy(spec)
	if size <= blobs.MaxSmall {
		first, _ := rank(id, withoutSelf(c.up), copies.MinCopies, true) // these get copies anyway
		ahead = slices.DeleteFunc(ahead, func(p Peer) bool { return slices.Contains(first, p) })
	}
	return ahead[:min(maxAhead, len(ahead))]
}

// sendAhead has members fetch a blob, and does not wait for them. They fetch it all at once, even if they take
// turns, because they pass its pieces on to each other.
func (m *Manager) sendAhead(id blobs.ID, members []Peer) {
	for _, p := range members {
		m.o.Spawn(func() { _ = m.Fetcher.Send(m.contextFor(m.o.Context, p), id, p.Addr) }) // or else its attempt fetches the blob
	}
}

package taskfiles

import (
	"cmp"
	"slices"

	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/wire"
)

// This file sends the files of a task for all members to those members, before their attempts ask for them.

// maxAhead is how many members get the files in this way.
const maxAhead = 256

// inTurnOrder returns the other members that a task for all members may select, in the order of their turns. It
// returns nil for any other task.
func (c cluster) inTurnOrder(spec *wire.Spec) []Peer {
	if !spec.All {
		return nil
	}
	place := func(p Peer) int { return slices.Index(spec.Among, uint64(p.ID)) }
	others := slices.DeleteFunc(slices.Clone(c.up), func(p Peer) bool { return p.self || len(spec.Among) > 0 && place(p) < 0 })
	slices.SortFunc(others, func(a, b Peer) int { return cmp.Or(cmp.Compare(place(a), place(b)), cmp.Compare(a.name, b.name)) })
	return others
}

// aheadOf returns the members that get a blob of a task ahead of their attempts.
func (c cluster) aheadOf(id blobs.ID, size int64, spec *wire.Spec) []Peer {
	ahead := c.inTurnOrder(spec)
	if size <= blobs.MaxSmall {
		first, _ := rank(id, withoutSelf(c.up), copies.MinCopies, true) // these get copies anyway
		ahead = slices.DeleteFunc(ahead, func(p Peer) bool { return slices.Contains(first, p) })
	}
	return ahead[:min(maxAhead, len(ahead))]
}

// sendAhead has members fetch a blob in the given order, so many at once. It does not wait for them.
func (m *Manager) sendAhead(id blobs.ID, members []Peer, atOnce int) {
	next := make(chan Peer, len(members))
	for _, p := range members {
		next <- p
	}
	close(next)
	for range min(atOnce, len(members)) {
		m.o.Spawn(func() {
			for p := range next {
				_ = m.Fetcher.Send(m.contextFor(m.o.Context, p), id, p.Addr) // otherwise its attempt fetches the blob
			}
		})
	}
}

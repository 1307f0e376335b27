package copies

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"hb/core"
)

const (
	// MinCopies is the least number of copies of any file, unless the cluster has only one member.
	MinCopies = 2
	// MaxSmall is the size of the largest blob that the voters keep: 1 MiB of files, and room for the
	// headers of their bundle.
	MaxSmall = 1<<20 + 64<<10
)

// A Key names a file. It is the ID of a blob, or a ResultKey.
type Key [32]byte

// ResultKey returns the key of an attempt's results.
func ResultKey(f core.Fence) (k Key) {
	binary.BigEndian.PutUint64(k[:], uint64(f))
	return k
}

// Fence is the inverse of ResultKey.
func (k Key) Fence() core.Fence { return core.Fence(binary.BigEndian.Uint64(k[:])) }

func compareKeys(a, b Key) int { return bytes.Compare(a[:], b[:]) }

// Rank sorts members by how much a file belongs to each (Thaler and Ravishankar, "Using name-based
// mappings to increase hit rates", 1998). All versions of hb must agree on the order.
func Rank(key Key, members []core.NodeID) []core.NodeID {
	type scored struct {
		id    core.NodeID
		score Key
	}
	var input [len(key) + 8]byte
	copy(input[:], key[:])
	all := make([]scored, len(members))
	for i, id := range members {
		binary.BigEndian.PutUint64(input[len(key):], uint64(id))
		all[i] = scored{id, sha256.Sum256(input[:])}
	}
	slices.SortFunc(all, func(a, b scored) int { return cmp.Or(compareKeys(b.score, a.score), cmp.Compare(a.id, b.id)) })
	ranked := make([]core.NodeID, len(all))
	for i, s := range all {
		ranked[i] = s.id
	}
	return ranked
}

// A Member is a machine that can keep copies.
type Member struct {
	ID                 core.NodeID
	Instance           core.Instance // a member that has restarted may have lost its copies
	Up, Voter, Drained bool
}

// Wanted returns how many members must have a result or a large blob: one more than the number of
// voters that may fail.
func Wanted(members, voters int) int { return min(members, max(MinCopies, voters-voters/2)) }

// A quota is how many members must have a file, and how many of them must be voters.
type quota struct{ copies, voters int }

func (m *Machine) quota(it *item) quota {
	if m.opt.Worker {
		return quota{copies: 1}
	}
	members, voters := len(m.roster.Members), m.voters
	if self := m.peers[m.roster.Self]; self != nil && m.Leaving() {
		members--
		if self.Voter {
			voters--
		}
	}
	if m.opt.Kind == Blobs && it.Size <= MaxSmall {
		return quota{min(MinCopies, members), min(voters, voters/2+1)}
	}
	return quota{copies: Wanted(members, voters)}
}

// have returns how much of its quota a file is known to have.
func (m *Machine) have(it *item) (have quota) {
	if m.opt.Kind == Results && !m.opt.Worker && !m.Leaving() {
		have.copies++ // this member's own
	}
	for _, l := range it.links {
		if l.state != holds || l.peer.ID == m.roster.Self && m.Leaving() {
			continue
		}
		have.copies++
		if l.peer.Voter {
			have.voters++
		}
	}
	return have
}

// enough reports whether a file has its quota, or a member has taken it over.
func (m *Machine) enough(it *item) bool {
	have, want := m.have(it), m.quota(it)
	return it.delegated > 0 || have.copies >= want.copies && have.voters >= want.voters
}

// shortfall says how a file misses its quota, and why.
func (m *Machine) shortfall(it *item) string {
	have, want := m.have(it), m.quota(it)
	if have.voters < want.voters {
		return fmt.Sprintf("they are on %d of the voters, and a majority is %d; %s", have.voters, want.voters, m.obstacle(it))
	}
	return fmt.Sprintf("they are on %d of the members instead of %d; %s", have.copies, want.copies, m.obstacle(it))
}

// obstacle says why a file has not got another copy.
func (m *Machine) obstacle(it *item) string {
	switch {
	case m.isAlone():
		return "the cluster has no other member"
	case it.why == "" && it.count(asking, queued, sending) > 0:
		return "the copying has not finished"
	}
	return cmp.Or(it.why, "no other member is up that could take them")
}

func (m *Machine) isAlone() bool { return !m.opt.Worker && len(m.roster.Members) <= 1 }

// ranking returns the members that are up and could take a file, the best first.
func (m *Machine) ranking(key Key) []*peer {
	if m.opt.Worker {
		key = m.opt.Affinity
	}
	var first, last []*peer
	for _, id := range Rank(key, m.candidates) {
		if p := m.peers[id]; p.Drained && m.opt.Kind == Results {
			last = append(last, p) // it may be about to go
		} else {
			first = append(first, p)
		}
	}
	return append(first, last...)
}

package taskfiles

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"hb/core"
	"hb/core/files/blobs"
	"hb/core/files/copies"
	"hb/core/node/status"
	"hb/core/text/hostlist"
)

// A Peer is a machine that is up.
type Peer struct {
	ID   core.NodeID
	Addr netip.AddrPort

	name                string
	self, voter, worker bool
}

// isCalled reports whether word is the peer's name or ID.
func (p Peer) isCalled(word string) bool {
	return word != "" && (word == p.name || word == p.ID.String())
}

// A cluster is this node's view of the members.
type cluster struct {
	up              []Peer // including this member
	members, voters int    // including those that are down
	down            []Peer
	tags            map[core.NodeID]map[string]string
	isolated        bool
	features        core.Features
	roster          copies.Roster
}

func (c cluster) majority() int { return c.voters/2 + 1 }

func (c cluster) largeCopies() int { return copies.Wanted(c.members, c.voters) }

// cluster returns the current view. If agreed is set, it first waits for a quorum.
func (m *Manager) cluster(ctx context.Context, agreed bool) (cluster, error) {
	view, err := ask[status.MembersView](ctx, m, status.GetMembers{Agreed: agreed})
	c := cluster{isolated: view.Isolated, features: view.Features, tags: map[core.NodeID]map[string]string{}}
	hasLeader := m.o.Worker && !view.Isolated
	for _, v := range view.Members {
		p := PeerOf(v)
		if p.self {
			m.addr.Store(&p.Addr)
			c.roster.Self = p.ID
		} else if v.Status == core.Left {
			continue
		}
		c.members++
		c.tags[p.ID] = v.Tags
		if p.voter {
			c.voters++
		}
		up := p.self || v.Status == core.Alive || v.Status == core.Suspect
		if up {
			c.up = append(c.up, p)
		} else {
			c.down = append(c.down, p)
		}
		if !p.self || !m.o.Worker {
			c.roster.Members = append(c.roster.Members, copies.Member{ID: p.ID, Instance: v.Instance, Up: up, Voter: p.voter, Drained: v.Drained})
		}
		hasLeader = hasLeader || v.Role == "leader"
	}
	c.roster.Leaderless = !hasLeader
	return c, err
}

// Peers returns the other members that are up.
func (m *Manager) Peers(ctx context.Context) ([]Peer, error) {
	c, err := m.cluster(ctx, false)
	return withoutSelf(c.up), err
}

// A Roster lists the members that can take a copy.
type Roster struct {
	copies.Roster
	Others []Peer // those that are up, without this machine
	Down   int    // how many are not
}

// Roster returns the current roster. On a worker it has only the members that the leader has named.
func (m *Manager) Roster(ctx context.Context) (Roster, error) {
	c, err := m.cluster(ctx, false)
	return Roster{c.roster, withoutSelf(c.up), c.members - len(c.up)}, err
}

// Name returns the peer's name.
func (p Peer) Name() string { return p.name }

// Rank sorts peers by how much the copy with this key belongs to each, as for a blob.
func Rank(key uint64, peers []Peer) []Peer {
	ranked, _ := rank(blobs.ID(copies.ResultKey(core.Fence(key))), peers, len(peers), false)
	return ranked
}

func withoutSelf(peers []Peer) []Peer {
	return slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return p.self })
}

func countVoters(peers []Peer) (n int) {
	for _, p := range peers {
		if p.voter {
			n++
		}
	}
	return n
}

// rank sorts peers by blobs.Rank. It returns the first n, with all voters if voters is set, and
// the rest.
func rank(id blobs.ID, peers []Peer, n int, voters bool) (first, rest []Peer) {
	byID, ids := map[core.NodeID]Peer{}, []core.NodeID{}
	for _, p := range peers {
		byID[p.ID], ids = p, append(ids, p.ID)
	}
	for i, member := range blobs.Rank(id, ids) {
		if p := byID[member]; i < n || voters && p.voter {
			first = append(first, p)
		} else {
			rest = append(rest, p)
		}
	}
	return first, rest
}

// sources returns the other members that are up, first those that are likeliest to have a blob.
// Any of them may have the only copy, since a client may have sent the blob there.
func (c cluster) sources(id blobs.ID) (addrs []netip.AddrPort) {
	peers, rest := rank(id, withoutSelf(c.up), c.largeCopies(), true)
	for _, p := range append(peers, rest...) {
		addrs = append(addrs, p.Addr)
	}
	return addrs
}

// An Away is the error for a blob that only members which are down may have.
type Away struct{ Members []Peer }

// Error implements error.
func (a *Away) Error() string {
	var names []string
	for _, p := range a.Members {
		names = append(names, p.name)
	}
	return "no member that is up has the task's files; down: " + hostlist.Some(names)
}

// search calls get with the sources of a blob. If the error is a *blobs.Absent, its Sure means that
// every member has denied having the blob. If only the members that are up have denied it, and
// others are down, the error is an *Away.
func (m *Manager) search(c cluster, id blobs.ID, get func(sources []netip.AddrPort) error) error {
	err := get(c.sources(id))
	absent, ok := errors.AsType[*blobs.Absent](err)
	switch {
	case !ok || !absent.Sure:
	case c.isolated:
		absent.Sure = false
	case len(c.down) > 0:
		return &Away{c.down}
	}
	return err
}

// PeerOf returns the peer for a member or a worker.
func PeerOf(v status.MemberView) Peer {
	return Peer{ID: v.ID, Addr: v.Addr, name: v.Name, self: v.Self, voter: v.Role == "leader" || v.Role == "voter", worker: v.Pool != ""}
}

package node

import (
	"cmp"

	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/wire"
)

// unmet is a member that this node has only been told of: by gossip, by a table,
// by its own disk. The word of one member may be a forgery, a mistake, or about
// somebody long gone. So it is tentative: shown as suspect, announced to nobody,
// and not agreed up, until this node has heard it itself or the log says that it
// is up, whose leader has.
//
// The failure detector treats it like any other: if it does not answer, it will be
// dead in time, and nobody was told that it ever lived.
type unmet struct {
	instance core.Instance
	why      string       // what its announcement will say
	greeted  core.Instant // when the leader last asked whether it is there; 0 never
	first    core.Instant // when it first did
}

// meetLater notes a member that nobody here has heard yet.
func (n *Node) meetLater(row member.Row, why string) (tentative bool) {
	m, agreed := n.ledger.Directory().Member(row.ID)
	if row.Status != core.Alive || agreed && m.State == directory.Up && core.Instance(m.Row.Instance) >= row.Instance {
		return false
	}
	n.unmet[row.ID] = &unmet{instance: row.Instance, why: why}
	return true
}

// met ends that: the member has been heard, or is agreed up.
func (n *Node) met(id core.NodeID, instance core.Instance) {
	u := n.unmet[id]
	if u == nil || instance < u.instance {
		return
	}
	delete(n.unmet, id)
	n.agreeSoon()
	if row, known := n.membership.Table().Get(id); known && row.Status == core.Alive {
		n.status.Emit("member-"+row.Status.String(), row.Name, u.why)
	}
}

// greet asks a member that it may not agree up yet whether it is there. Its ack,
// like any packet of it, is all that is wanted.
func (n *Node) greet(row member.Row) {
	u := n.unmet[row.ID]
	if u.greeted == 0 || n.now.Sub(u.greeted) >= n.self.Period {
		u.greeted, u.first = n.now, cmp.Or(u.first, n.now)
		n.memberships.Do(n.now, membership.Reach{Ticket: n.clients.Ticket(), Target: row.ID, Addr: row.Addr})
	}
}

// firstHand meets whoever a packet of this cluster comes from.
func (n *Node) firstHand(p *wire.Packet) {
	if len(n.unmet) > 0 && p.Cluster == n.self.Tag() {
		n.met(p.From, p.Instance)
	}
}

const (
	// greetPatience is for how many periods a new member may not answer the leader's
	// datagrams before a path to it is sought.
	greetPatience = 3
	// soughtAtOnce is to how many of them paths are sought at a time, and soughtFor
	// when the next ones have their turn.
	soughtAtOnce = 8
	soughtFor    = 10 * time.Second
)

// silentNewcomers returns the new members that have not answered this leader's
// datagrams in time. Of more than soughtAtOnce, it returns some in turn: a leader
// that hears from so few is more likely overloaded than cut off.
func (n *Node) silentNewcomers() (ids []core.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(n.unmet)) {
		if greeted := n.unmet[id].first; greeted != 0 && n.now.Sub(greeted) >= greetPatience*n.self.Period {
			ids = append(ids, id)
		}
	}
	if len(ids) <= soughtAtOnce {
		return ids
	}
	// Each turn begins at another point on the ring of IDs, a golden section further.
	turn := uint64(time.Duration(n.now) / soughtFor)
	first, _ := slices.BinarySearch(ids, core.NodeID(turn*0x9e3779b97f4a7c15))
	return slices.Concat(ids[first:], ids[:first])[:soughtAtOnce]
}

package paths

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// linksToWatch returns the members whose links this node probes while they are
// idle. The leader and its voters watch each other; of two followers, the lower ID
// watches. The leader also watches members that gossip cannot settle.
func (n *Part) linksToWatch(newcomers []core.NodeID) (ids []core.NodeID) {
	leader := n.view.Leader().ID
	for _, id := range n.view.Voters() {
		if id != n.view.ID() && n.view.Votes() && (n.view.Leading() || id != leader && id > n.view.ID()) {
			ids = append(ids, id)
		}
	}
	if n.view.Leading() {
		for _, m := range n.view.Ledger().Members() {
			id := core.NodeID(m.Row.Id)
			if m.State == ledger.Down && (m.Reason == ledger.Unreachable || m.Reason == ledger.Unsteady) || n.view.Members().Unreachable(id) {
				ids = append(ids, id)
			}
		}
		ids = append(ids, newcomers...)
	} else if leader != 0 && leader != n.view.ID() && (len(n.BrokenLinks()) > 0 || n.view.Votes()) {
		ids = append(ids, leader)
	}
	return ids
}

// BrokenLinks returns this node's broken links to members that live.
func (n *Part) BrokenLinks() (links []*wire.BrokenLink) {
	for _, l := range n.routes.Broken() {
		link := &wire.BrokenLink{A: uint64(min(n.view.ID(), l.Peer)), B: uint64(max(n.view.ID(), l.Peer)), Via: uint64(l.Via), UdpOnly: l.UDPOnly}
		if n.LinkMatters(link) {
			links = append(links, link)
		}
	}
	return links
}

// LinkMatters reports whether a link is broken between two members that live, as
// opposed to leading to a dead one.
func (n *Part) LinkMatters(l *wire.BrokenLink) bool {
	for _, id := range [...]core.NodeID{core.NodeID(l.A), core.NodeID(l.B)} {
		row, known := n.view.Table().Get(id)
		m, agreed := n.view.Ledger().Member(id)
		if !known || !agreed || m.State == ledger.Left || m.State == ledger.Down && cluster.Graceful(m.Reason) {
			return false
		}
		if row.Status != core.Alive && l.Via == 0 && !l.UdpOnly {
			return false
		}
	}
	return true
}

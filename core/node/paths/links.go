package paths

import (
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/route"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// WatchLinks chooses the links that this node probes while they are idle. Newcomers are
// the new members that do not answer the leader's datagrams; only a leader probes them.
func (p *Part) WatchLinks(newcomers []core.NodeID) {
	if ids := p.linksToWatch(newcomers); !slices.Equal(ids, p.idleLinks) {
		p.idleLinks = ids
		p.step(route.Watch{Peers: ids})
	}
}

// linksToWatch returns the members whose links this node probes while they are idle.
//
// The leader and the other voters probe each other; of two following voters, the one with
// the lower ID probes. The leader also probes the members about which gossip is
// inconclusive. A member that does not vote probes the leader while it has broken links
// to report.
func (p *Part) linksToWatch(newcomers []core.NodeID) (ids []core.NodeID) {
	leader := p.view.Leader().ID
	for _, id := range p.view.Voters() {
		if id != p.view.ID() && p.view.Votes() && (p.view.Leading() || id != leader && id > p.view.ID()) {
			ids = append(ids, id)
		}
	}
	if p.view.Leading() {
		for _, m := range p.view.Ledger().Members() {
			id := core.NodeID(m.Row.Id)
			if m.State == ledger.Down && (m.Reason == ledger.Unreachable || m.Reason == ledger.Unsteady) || p.view.Members().Unreachable(id) {
				ids = append(ids, id)
			}
		}
		ids = append(ids, newcomers...)
	} else if leader != 0 && leader != p.view.ID() && (len(p.BrokenLinks()) > 0 || p.view.Votes()) {
		ids = append(ids, leader)
	}
	return ids
}

// BrokenLinks returns this node's broken links to living members.
func (p *Part) BrokenLinks() (links []*wire.BrokenLink) {
	for _, l := range p.routes.Broken() {
		link := &wire.BrokenLink{A: uint64(min(p.view.ID(), l.Peer)), B: uint64(max(p.view.ID(), l.Peer)), Via: uint64(l.Via), UdpOnly: l.UDPOnly}
		if p.LinkMatters(link) {
			links = append(links, link)
		}
	}
	return links
}

// LinkMatters reports whether both ends of a broken link are alive; a link to a dead member
// is no fault of the network. A working relay or stream counts as proof of life.
func (p *Part) LinkMatters(l *wire.BrokenLink) bool {
	for _, id := range [...]core.NodeID{core.NodeID(l.A), core.NodeID(l.B)} {
		row, known := p.view.Table().Get(id)
		m, agreed := p.view.Ledger().Member(id)
		if !known || !agreed || m.State == ledger.Left || m.State == ledger.Down && cluster.Graceful(m.Reason) {
			return false
		}
		if row.Status != core.Alive && l.Via == 0 && !l.UdpOnly {
			return false
		}
	}
	return true
}

// linksChanged tells the node that its broken links have changed, and reports them to the
// leader in a probe, unless neither this node nor the log knows of any fault.
func (p *Part) linksChanged() {
	p.host.LinksChanged()
	if leader := p.view.Leader().ID; leader != 0 && leader != p.view.ID() && p.supportsRelays(leader) && (len(p.BrokenLinks()) > 0 || p.view.Ledger().Health() != nil) {
		p.step(route.Recheck{Peer: leader})
	}
}

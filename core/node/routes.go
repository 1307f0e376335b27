package node

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/links/route"
	"hb/core/membership"
	"hb/core/membership/member"
	"hb/core/wire"
)

// This file connects core/links/route to the driver's streams and to the wire.

const (
	// probePadding makes a probe longer than the longest TCP segment of hb's.
	probePadding = 1300
	// pathNonce marks a PositionAsk that stands in for a probe of an older member.
	pathNonce = 1 << 63
)

func (n *Node) newRoutes() *route.Machine {
	return route.New(route.Options{
		Relays: n.relaysTo,
		Alive: func(id core.NodeID) bool {
			row, ok := n.membership.Table().Get(id)
			return ok && row.Living()
		},
		Needed: func(id core.NodeID) bool {
			m, ok := n.ledger.Member(id)
			return n.leader().ID == id || n.leading && ok && m.State == ledger.Up
		},
		RTT: func(id core.NodeID) time.Duration {
			row, _ := n.membership.Table().Get(id)
			return min(max(0, n.probe.RTT(row)), longestRTT)
		},
	})
}

// probes reports whether this node and a member both know path probes and relays.
func (n *Node) probes(id core.NodeID) bool {
	row, ok := n.membership.Table().Get(id)
	return ok && min(row.Features, n.self.Features) >= core.FeaturesRelay
}

// relaysTo returns the members that may relay to a peer. Those that this node
// believes alive and reaches directly come first, in an order that differs
// between peers, so that the load is spread.
func (n *Node) relaysTo(peer core.NodeID) []core.NodeID {
	if !n.probes(peer) {
		return nil
	}
	var ids []core.NodeID
	n.membership.Table().Each(func(r member.Row) bool {
		if r.ID != peer && r.ID != n.self.ID && r.Status != core.Left && r.Features >= core.FeaturesRelay && n.routes.Via(r.ID) == 0 && n.has(r.ID, members) {
			ids = append(ids, r.ID)
		}
		return true
	})
	doubt := func(id core.NodeID) int {
		row, _ := n.membership.Table().Get(id)
		if n.routes.Unreachable(n.now, id) > 0 {
			return int(row.Status) + int(core.Dead)
		}
		return int(row.Status)
	}
	slices.SortFunc(ids, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(doubt(a), doubt(b)), cmp.Compare(a^peer^n.self.ID, b^peer^n.self.ID))
	})
	return ids
}

// carryRoute carries out one effect of the route machine.
func (n *Node) carryRoute(f route.Effect) {
	switch f := f.(type) {
	case route.Probe:
		if !n.probes(f.Peer) {
			n.sendVia(netip.AddrPort{}, f.Peer, 0, &wire.Envelope{Body: &wire.Envelope_PositionAsk{PositionAsk: &wire.PositionAsk{Nonce: pathNonce | f.Nonce}}})
			return
		}
		n.sendProbe(f.Peer, &wire.PathProbe{Nonce: f.Nonce, Via: uint64(f.Via)}, f.Large)
	case route.DialBack:
		if to, ok := n.view.Addr(f.Peer); ok && n.ledger.Features() >= core.FeaturesConnect {
			p := wire.Packet{Kind: wire.KindConnect, Cluster: n.self.Tag(), From: n.self.ID, Instance: n.self.Instance, Nonce: f.Call}
			n.sendDatagram(to, f.Peer, false, wire.AppendPacket(make([]byte, 0, p.Size()), &p))
		}
	case route.Switched:
		n.switched(f)
	case route.Changed:
		n.linksChanged()
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// sendProbe sends a probe or its reply on the path that it names. One for the
// leader also carries what the leader may not learn otherwise.
func (n *Node) sendProbe(to core.NodeID, p *wire.PathProbe, large bool) {
	if large {
		p.Padding = make([]byte, probePadding)
	}
	if to == n.leader().ID {
		report := wire.Packet{Kind: wire.KindLoadReport, From: n.self.ID, Load: n.work.Load(), Applied: n.ledger.Applied()}
		p.Links, p.Load = n.ownLinks(), wire.AppendPacket(nil, &report)
	}
	n.sendVia(netip.AddrPort{}, to, core.NodeID(p.Via), &wire.Envelope{Body: &wire.Envelope_PathProbe{PathProbe: p}})
}

// probeCame answers a member's probe, or takes its reply.
func (n *Node) probeCame(from core.NodeID, p *wire.PathProbe) {
	var report wire.Packet
	if n.leading && wire.DecodePacket(&report, p.Load) == nil {
		n.loaded(membership.Loaded{Node: from, Load: report.Load, Applied: report.Applied})
		n.linksCame(from, p.Links)
	}
	if p.Reply {
		if row, known := n.membership.Table().Get(from); known {
			n.met(from, row.Instance)
		}
		n.routings.Do(n.now, route.Answered{Peer: from, Nonce: p.Nonce})
		return
	}
	if via := core.NodeID(p.Via); via != from && via != n.self.ID {
		n.sendProbe(from, &wire.PathProbe{Nonce: p.Nonce, Reply: true, Via: p.Via}, len(p.Padding) > 0)
		n.routings.Do(n.now, route.Asked{Peer: from, Via: via})
	}
}

// switched tells the driver of a new path, and repeats what may have been lost
// on the old one.
func (n *Node) switched(f route.Switched) {
	if to, ok := n.view.Addr(f.Peer); ok {
		via, _ := n.view.Addr(f.Via)
		n.put(SetRoute{To: to, Via: via})
	}
	if raft, ok := n.view.RaftOf(f.Peer); ok && (n.leading || !n.view.Votes()) {
		n.replogStep(replog.Lost{Raft: raft})
	}
	if f.Peer == n.leader().ID {
		n.repeatToLeader()
	}
	n.tasks.PathChanged(f.Peer)
	n.peersChanged = n.now
}

// pathTrouble tells the route machine that frames to an address do not arrive.
func (n *Node) pathTrouble(to, via netip.AddrPort, failed bool) {
	var relay member.Row
	if via.IsValid() {
		var ok bool
		if relay, ok = n.livingAt(via); !ok {
			return
		}
	}
	if row, ok := n.livingAt(to); ok {
		n.routings.Do(n.now, route.Trouble{Peer: row.ID, Via: relay.ID, Failed: failed})
	}
}

// undialled takes the driver's word that a dial is not answered.
func (n *Node) undialled(ev Undialled) {
	if row, ok := n.livingAt(ev.To); ok {
		n.routings.Do(n.now, route.Undialled{Peer: row.ID, Call: ev.Call})
	}
}

// livingAt returns the other member at an address; of several, the one that is
// most likely there.
func (n *Node) livingAt(addr netip.AddrPort) (found member.Row, ok bool) {
	n.membership.Table().Each(func(r member.Row) bool {
		if r.Addr == addr && r.ID != n.self.ID && r.Status != core.Left && (!ok || r.Status < found.Status) {
			found, ok = r, true
		}
		return true
	})
	return found, ok
}

// dialBack opens a stream to a member that cannot open one itself.
func (n *Node) dialBack(p *wire.Packet) {
	if !n.self.Joined || p.Cluster != n.self.Tag() {
		return
	}
	if p.Nonce != 0 {
		if to, known := n.view.Addr(p.From); known {
			n.put(ReturnCall{To: to, Call: p.Nonce})
		}
		return
	}
	n.routings.Do(n.now, route.DialledBack{Peer: p.From})
	n.sendWatch(p.From)
}

// sendWatch opens the direct stream to a member, or keeps it open.
func (n *Node) sendWatch(id core.NodeID) {
	n.sendVia(netip.AddrPort{}, id, 0, &wire.Envelope{Body: &wire.Envelope_Watch{Watch: &wire.Watch{}}})
}

// routeRowChanged tells the route machine what the failure detector has found.
func (n *Node) routeRowChanged(before, after member.Row) {
	switch {
	case after.Status == core.Left && n.routes.Via(after.ID) != 0:
		// The answer to its leave still needs the relay, which ends when it is not used.
	case after.Status == core.Left:
		n.routings.Do(n.now, route.Forget{Peer: after.ID})
	case before.Addr.IsValid() && before.Addr != after.Addr:
		n.put(SetRoute{To: before.Addr})
		n.routings.Do(n.now, route.Forget{Peer: after.ID})
		n.condition.watched = nil
	case before.Instance != after.Instance || before.Status == core.Dead && after.Living():
		n.routings.Do(n.now, route.Restarted{Peer: after.ID})
	}
}

// quorumRTT returns the round trip within which this node reaches a majority of
// the voters.
func (n *Node) quorumRTT() time.Duration {
	var all []time.Duration
	for _, id := range n.view.Voters() {
		if id == n.self.ID {
			all = append(all, 0)
		} else if rtt := n.routes.RTT(id); rtt > 0 && n.routes.Unreachable(n.now, id) == 0 {
			all = append(all, rtt)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[min(len(n.replog.Voters())/2, len(all)-1)]
}

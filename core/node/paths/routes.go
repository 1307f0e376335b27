package paths

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/route"
	"hb/core/membership/member"
	"hb/core/wire"
)

// This file connects core/links/route to the driver's streams and to the wire.

const (
	// probePadding makes a probe longer than the longest TCP segment of hb's.
	probePadding = 1300
	// pathNonce marks a PositionAsk that stands in for a probe of an older member.
	pathNonce = 1 << 63
	// longestRTT bounds the round trip that timeouts follow.
	longestRTT = time.Second
)

func (n *Part) newRoutes() *route.Machine {
	return route.New(route.Options{
		Relays: n.relaysTo,
		Alive: func(id core.NodeID) bool {
			row, ok := n.view.Table().Get(id)
			return ok && row.Living()
		},
		Needed: func(id core.NodeID) bool {
			m, ok := n.view.Ledger().Member(id)
			return n.view.Leader().ID == id || n.view.Leading() && ok && m.State == ledger.Up
		},
		RTT: func(id core.NodeID) time.Duration {
			row, _ := n.view.Table().Get(id)
			return min(max(0, n.host.DatagramRTT(row)), longestRTT)
		},
	})
}

// probes reports whether this node and a member both know path probes and relays.
func (n *Part) probes(id core.NodeID) bool {
	row, ok := n.view.Table().Get(id)
	return ok && min(row.Features, n.view.Self().Features) >= core.FeaturesRelay
}

// relaysTo returns the members that may relay to a peer. Those that this node
// believes alive and reaches directly come first, in an order that differs
// between peers, so that the load is spread.
func (n *Part) relaysTo(peer core.NodeID) []core.NodeID {
	if !n.probes(peer) {
		return nil
	}
	var ids []core.NodeID
	n.view.Table().Each(func(r member.Row) bool {
		if r.ID != peer && r.ID != n.view.ID() && r.Status != core.Left && r.Features >= core.FeaturesRelay && n.routes.Via(r.ID) == 0 && n.host.IsMember(r.ID) {
			ids = append(ids, r.ID)
		}
		return true
	})
	doubt := func(id core.NodeID) int {
		row, _ := n.view.Table().Get(id)
		if n.Down(id) > 0 {
			return int(row.Status) + int(core.Dead)
		}
		return int(row.Status)
	}
	slices.SortFunc(ids, func(a, b core.NodeID) int {
		return cmp.Or(cmp.Compare(doubt(a), doubt(b)), cmp.Compare(a^peer^n.view.ID(), b^peer^n.view.ID()))
	})
	return ids
}

// carryRoute carries out one effect of the route machine.
func (n *Part) carryRoute(f route.Effect) {
	switch f := f.(type) {
	case route.Probe:
		if !n.probes(f.Peer) {
			n.host.SendVia(f.Peer, 0, &wire.Envelope{Body: &wire.Envelope_PositionAsk{PositionAsk: &wire.PositionAsk{Nonce: pathNonce | f.Nonce}}})
			return
		}
		n.sendProbe(f.Peer, &wire.PathProbe{Nonce: f.Nonce, Via: uint64(f.Via)}, f.Large)
	case route.DialBack:
		if to, ok := n.view.Addr(f.Peer); ok && n.view.Ledger().Features() >= core.FeaturesConnect {
			p := wire.Packet{Kind: wire.KindConnect, Cluster: n.view.Self().Tag(), From: n.view.ID(), Instance: n.view.Self().Instance, Nonce: f.Call}
			n.host.SendDatagram(to, f.Peer, wire.AppendPacket(make([]byte, 0, p.Size()), &p))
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
func (n *Part) sendProbe(to core.NodeID, p *wire.PathProbe, large bool) {
	if large {
		p.Padding = make([]byte, probePadding)
	}
	if to == n.view.Leader().ID {
		report := wire.Packet{Kind: wire.KindLoadReport, From: n.view.ID(), Load: n.host.Load(), Applied: n.view.Ledger().Applied()}
		p.Links, p.Load = n.BrokenLinks(), wire.AppendPacket(nil, &report)
	}
	n.host.SendVia(to, core.NodeID(p.Via), &wire.Envelope{Body: &wire.Envelope_PathProbe{PathProbe: p}})
}

// HandleProbe answers a member's probe, or takes its reply.
func (n *Part) HandleProbe(from core.NodeID, p *wire.PathProbe) {
	var report wire.Packet
	if n.view.Leading() && wire.DecodePacket(&report, p.Load) == nil {
		n.host.Reported(from, report.Load, report.Applied, p.Links)
	}
	if p.Reply {
		if row, known := n.view.Table().Get(from); known {
			n.host.Heard(from, row.Instance)
		}
		n.step(route.Answered{Peer: from, Nonce: p.Nonce})
		return
	}
	if via := core.NodeID(p.Via); via != from && via != n.view.ID() {
		n.sendProbe(from, &wire.PathProbe{Nonce: p.Nonce, Reply: true, Via: p.Via}, len(p.Padding) > 0)
		n.step(route.Asked{Peer: from, Via: via})
	}
}

// switched tells the driver of a new path, and has the node repeat what may have been lost
// on the old one.
func (n *Part) switched(f route.Switched) {
	if to, ok := n.view.Addr(f.Peer); ok {
		via, _ := n.view.Addr(f.Via)
		n.host.SetRoute(to, via)
	}
	n.host.Switched(f.Peer)
}

// linksChanged has the leader told of this node's broken links.
func (n *Part) linksChanged() {
	n.host.LinksChanged()
	if leader := n.view.Leader().ID; leader != 0 && leader != n.view.ID() && n.probes(leader) && (len(n.BrokenLinks()) > 0 || n.view.Ledger().Health() != nil) {
		n.step(route.Recheck{Peer: leader})
	}
}

// Trouble tells the route machine that frames to an address do not arrive.
func (n *Part) Trouble(to, via netip.AddrPort, failed bool) {
	var relay member.Row
	if via.IsValid() {
		var ok bool
		if relay, ok = n.MemberAt(via); !ok {
			return
		}
	}
	if row, ok := n.MemberAt(to); ok {
		n.step(route.Trouble{Peer: row.ID, Via: relay.ID, Failed: failed})
	}
}

// Undialled takes the driver's word that a dial is not answered.
func (n *Part) Undialled(to netip.AddrPort, call uint64) {
	if row, ok := n.MemberAt(to); ok {
		n.step(route.Undialled{Peer: row.ID, Call: call})
	}
}

// MemberAt returns the other member at an address; of several, the one that is
// most likely there.
func (n *Part) MemberAt(addr netip.AddrPort) (found member.Row, ok bool) {
	n.view.Table().Each(func(r member.Row) bool {
		if r.Addr == addr && r.ID != n.view.ID() && r.Status != core.Left && (!ok || r.Status < found.Status) {
			found, ok = r, true
		}
		return true
	})
	return found, ok
}

// HandleConnect opens a stream to a member that cannot open one itself.
func (n *Part) HandleConnect(p *wire.Packet) {
	if !n.view.Self().Joined || p.Cluster != n.view.Self().Tag() {
		return
	}
	if p.Nonce != 0 {
		if to, known := n.view.Addr(p.From); known {
			n.host.ReturnCall(to, p.Nonce)
		}
		return
	}
	n.step(route.DialledBack{Peer: p.From})
	n.OpenStream(p.From)
}

// OpenStream opens the direct stream to a member, or keeps it open.
func (n *Part) OpenStream(id core.NodeID) {
	n.host.SendVia(id, 0, &wire.Envelope{Body: &wire.Envelope_Watch{Watch: &wire.Watch{}}})
}

// RowChanged tells the route machine what the failure detector has found.
func (n *Part) RowChanged(before, after member.Row) {
	n.wardsChanged()
	switch {
	case after.ID == n.view.ID():
	case after.Status == core.Left && n.routes.Via(after.ID) != 0:
		// The answer to its leave still needs the relay, which ends when it is not used.
	case after.Status == core.Left:
		n.step(route.Forget{Peer: after.ID})
	case before.Addr.IsValid() && before.Addr != after.Addr:
		n.host.SetRoute(before.Addr, netip.AddrPort{})
		n.step(route.Forget{Peer: after.ID})
		n.watched = nil
	case before.Instance != after.Instance || before.Status == core.Dead && after.Living():
		n.step(route.Restarted{Peer: after.ID})
	}
}

// quorumRTT returns the round trip within which this node reaches a majority of
// the voters.
func (n *Part) quorumRTT() time.Duration {
	var all []time.Duration
	for _, id := range n.view.Voters() {
		if id == n.view.ID() {
			all = append(all, 0)
		} else if rtt := n.routes.RTT(id); rtt > 0 && n.Down(id) == 0 {
			all = append(all, rtt)
		}
	}
	if len(all) == 0 {
		return 0
	}
	slices.Sort(all)
	return all[min(len(n.view.Log().Voters())/2, len(all)-1)]
}

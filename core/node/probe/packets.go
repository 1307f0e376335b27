package probe

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/membership/member"
	"hb/core/wire"
)

// carryProber carries out one effect of the link prober.
func (n *Part) carryProber(f linkprobe.Effect) {
	switch f := f.(type) {
	case linkprobe.Send:
		if !f.Addr.IsValid() {
			f.Addr, _ = n.view.Addr(f.To)
		}
		if !f.Addr.IsValid() {
			return
		}
		p := &f.Packet
		p.From, p.Instance = n.view.ID(), n.view.Self().Instance
		if n.view.Self().Joined {
			p.Cluster = n.view.Self().Tag()
		}
		n.host.SendDatagram(f.Addr, f.To, wire.AppendPacket(nil, p))
	case linkprobe.Done:
		if p := n.probing(f.Ticket); p != nil {
			p.measured(n, f.Results[0])
		}
		n.meshProbed(f)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// HandlePacket shows a datagram to the link prober, and reports whether it concerns nothing else.
func (n *Part) HandlePacket(p *wire.Packet) bool {
	probe := p.Kind == wire.KindProbe || p.Kind == wire.KindProbeReply
	_, known := n.view.Table().Get(p.From)
	known = known && n.view.Self().Joined && p.Cluster == n.view.Self().Tag()
	if known {
		n.prober.Contacts.Heard(n.view.Now(), p.From)
	}
	ack := known && p.Kind == wire.KindAck && p.Target == 0
	if ack {
		n.prober.Contacts.Acked(n.view.Now(), p.From, p.Nonce)
	}
	if known && probe || (ack || p.Kind == wire.KindEchoReply) && n.prober.Next() != core.Never {
		n.stepper.Do(n.view.Now(), linkprobe.Received{Packet: p})
	}
	return probe
}

// SentDatagram tells the link prober of a datagram of the failure detector, if it is a ping.
func (n *Part) SentDatagram(to core.NodeID, data []byte) {
	if nonce, ok := wire.PingNonce(data); ok {
		n.prober.Contacts.Pinged(n.view.Now(), to, nonce)
	}
}

// linkPeer returns the peer for a member at an address, or for a bare address if id is zero.
func (n *Part) linkPeer(id core.NodeID, addr netip.AddrPort) linkprobe.Peer {
	row, known := n.view.Table().Get(id)
	switch {
	case id == 0 || id == n.view.ID() || !n.view.Self().Joined:
		return linkprobe.Peer{Addr: addr, Mode: linkprobe.Echoes}
	case known && knowsProbes(row):
		return linkprobe.Peer{ID: id, Addr: addr, Mode: linkprobe.Probes}
	}
	return linkprobe.Peer{ID: id, Addr: addr, Mode: linkprobe.Pings}
}

// knowsProbes reports whether a member answers probes; an older one would log them as malformed.
func knowsProbes(row member.Row) bool { return row.Features >= core.FeaturesLinkProbes }

// linkHelpers returns a few members that can relay queries.
func (n *Part) linkHelpers() (ids []core.NodeID) {
	const most = 8
	n.view.Table().Each(func(r member.Row) bool {
		if r.ID != n.view.ID() && r.Status == core.Alive && knowsProbes(r) {
			ids = append(ids, r.ID)
		}
		return len(ids) < most
	})
	return ids
}

// RTT returns the round-trip time to a member, or a negative one if it is unknown or
// out of date. Detectors that send no pings measure it themselves.
func (n *Part) RTT(row member.Row) time.Duration {
	if !row.Living() {
		return -1
	}
	// SWIM pings each member at least once in two rounds, which take longer under stress.
	const stressed = 16
	since := n.view.Now().Add(-stressed * n.view.Self().Period * time.Duration(n.view.Table().Living()))
	if rtt, watched := n.prober.Contacts.RTT(n.view.Now(), since, row.ID); watched {
		return rtt
	}
	if rtt, ok := n.view.Members().RTT(row.ID); ok && n.view.Status(row.ID) == core.Alive {
		return rtt
	}
	return -1
}

package node

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/membership/member"
	"hb/core/node/part"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// prober is the machine that measures links, and the stepper that drives it.
type prober struct {
	*linkprobe.Machine
	part.Stepper[linkprobe.Event, linkprobe.Effect]
}

func (n *Node) makeProber() {
	o := linkprobe.Options{Self: n.self.ID, Instance: n.self.Instance}
	if n.opts.Vault != nil {
		o.Overhead = seal.Overhead
	}
	n.prober.Machine = linkprobe.New(o)
	n.prober.Stepper = part.NewStepper(n.prober.Step, n.carryProber)
}

// carryProber carries out one effect of the link prober.
func (n *Node) carryProber(f linkprobe.Effect) {
	switch f := f.(type) {
	case linkprobe.Send:
		if !f.Addr.IsValid() {
			f.Addr, _ = n.view.Addr(f.To)
		}
		if !f.Addr.IsValid() {
			return
		}
		p := &f.Packet
		p.From, p.Instance = n.self.ID, n.self.Instance
		if n.self.Joined {
			p.Cluster = n.self.Tag()
		}
		n.sendDatagram(f.Addr, f.To, false, wire.AppendPacket(nil, p))
	case linkprobe.Done:
		if p := n.probing(f.Ticket); p != nil {
			p.measured(n, f.Results[0])
		}
		n.meshProbed(f)
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

// linkPacket shows a datagram to the link prober, and reports whether it concerns nothing else.
func (n *Node) linkPacket(p *wire.Packet) bool {
	probe := p.Kind == wire.KindProbe || p.Kind == wire.KindProbeReply
	_, known := n.membership.Table().Get(p.From)
	known = known && n.self.Joined && p.Cluster == n.self.Tag()
	if known {
		n.prober.Contacts.Heard(n.now, p.From)
	}
	ack := known && p.Kind == wire.KindAck && p.Target == 0
	if ack {
		n.prober.Contacts.Acked(n.now, p.From, p.Nonce)
	}
	if known && probe || (ack || p.Kind == wire.KindEchoReply) && n.prober.Next() != core.Never {
		n.prober.Do(n.now, linkprobe.Received{Packet: p})
	}
	return probe
}

// notePing tells the link prober of a datagram of the failure detector, if it is a ping.
func (n *Node) notePing(to core.NodeID, data []byte) {
	if nonce, ok := wire.PingNonce(data); ok {
		n.prober.Contacts.Pinged(n.now, to, nonce)
	}
}

// linkPeer returns the peer for a member at an address, or for a bare address if id is zero.
func (n *Node) linkPeer(id core.NodeID, addr netip.AddrPort) linkprobe.Peer {
	row, known := n.membership.Table().Get(id)
	switch {
	case id == 0 || id == n.self.ID || !n.self.Joined:
		return linkprobe.Peer{Addr: addr, Mode: linkprobe.Echoes}
	case known && knowsProbes(row):
		return linkprobe.Peer{ID: id, Addr: addr, Mode: linkprobe.Probes}
	}
	return linkprobe.Peer{ID: id, Addr: addr, Mode: linkprobe.Pings}
}

// knowsProbes reports whether a member answers probes; an older one would log them as malformed.
func knowsProbes(row member.Row) bool { return row.Features >= core.FeaturesLinkProbes }

// linkHelpers returns a few members that can relay queries.
func (n *Node) linkHelpers() (ids []core.NodeID) {
	const most = 8
	n.membership.Table().Each(func(r member.Row) bool {
		if r.ID != n.self.ID && r.Status == core.Alive && knowsProbes(r) {
			ids = append(ids, r.ID)
		}
		return len(ids) < most
	})
	return ids
}

// currentRTT returns the round-trip time to a member, or a negative one if it is unknown or
// out of date. Detectors that send no pings measure it themselves.
func (n *Node) currentRTT(row member.Row) time.Duration {
	if !row.Living() {
		return -1
	}
	// SWIM pings each member at least once in two rounds, which take longer under stress.
	const stressed = 16
	since := n.now.Add(-stressed * n.self.Period * time.Duration(n.membership.Table().Living()))
	if rtt, watched := n.prober.Contacts.RTT(n.now, since, row.ID); watched {
		return rtt
	}
	if rtt, ok := n.membership.RTT(row.ID); ok && n.believed(row.ID) == core.Alive {
		return rtt
	}
	return -1
}

func (n *Node) tickProber() {
	if n.now >= n.prober.Next() {
		n.prober.Do(n.now, linkprobe.Tick{})
	}
}

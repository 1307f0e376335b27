package paths

import (
	"net/netip"

	"hb/core"
	"hb/core/links/route"
	"hb/core/membership/member"
	"hb/core/wire"
)

// Calling records that the driver opens a call to an address, which counts as a use of
// the path.
func (p *Part) Calling(to netip.AddrPort) {
	if row, ok := p.MemberAt(to); ok {
		p.Use(row.ID)
	}
}

// Dialled records that the host at an address has accepted a connection.
func (p *Part) Dialled(to netip.AddrPort) {
	if row, ok := p.MemberAt(to); ok {
		p.step(route.Dialled{Peer: row.ID})
	}
}

// Undialled records that a dial is not answered. Call is the number of the driver's call
// that waits for the connection, or 0 if frames do.
func (p *Part) Undialled(to netip.AddrPort, call uint64) {
	if row, ok := p.MemberAt(to); ok {
		p.step(route.Undialled{Peer: row.ID, Call: call})
	}
}

// Trouble records that frames to an address do not arrive through the relay via, or
// directly if via is the zero value. Failed means that a dial or a stream has failed, and
// is not merely late.
func (p *Part) Trouble(to, via netip.AddrPort, failed bool) {
	var relay member.Row
	if via.IsValid() {
		var ok bool
		if relay, ok = p.MemberAt(via); !ok {
			return
		}
	}
	if row, ok := p.MemberAt(to); ok {
		p.step(route.Trouble{Peer: row.ID, Via: relay.ID, Failed: failed})
	}
}

// HandleConnect dials back a member that cannot connect to this node. A nonzero nonce is
// the number of the member's call; otherwise the member wants a stream for frames.
func (p *Part) HandleConnect(packet *wire.Packet) {
	if !p.view.Self().Joined || packet.Cluster != p.view.Self().Tag() {
		return
	}
	if packet.Nonce != 0 {
		if to, known := p.view.Addr(packet.From); known {
			p.host.Dial(to, packet.Nonce)
		}
		return
	}
	p.step(route.DialledBack{Peer: packet.From})
	p.OpenStream(packet.From)
}

// OpenStream opens the direct stream to a member, or keeps it open.
func (p *Part) OpenStream(id core.NodeID) {
	p.host.SendVia(id, 0, &wire.Envelope{Body: &wire.Envelope_Watch{Watch: &wire.Watch{}}})
}

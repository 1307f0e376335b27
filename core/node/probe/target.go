package probe

import (
	"fmt"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/membership"
	"hb/core/node/requests"
	"hb/core/wire"
)

const (
	// Helpers is how many other members are asked to probe, too.
	Helpers = 3
	// probeLimit is how long a helper may take to answer, and a stream on a fast link.
	probeLimit = 2 * time.Second
	// streamTrips is how many round trips a stream gets in addition: each side may have to
	// open a connection. On a lossy link it gets maxStreamLimit, for retransmissions.
	streamTrips    = 7
	maxStreamLimit = 7 * time.Second
)

// probing is one client's probe under way.
type probing struct {
	requests.Pending
	n       *Part
	ticket  uint64
	target  core.NodeID // zero: whoever is at addr
	addr    netip.AddrPort
	view    View
	sent    core.Instant
	waiting int // ways not answered yet: the direct datagrams, each helper, the stream
	stream  bool
}

// start reaches for a node in every way there is.
func (n *Part) start(id uint64, q Target) {
	addr := q.Addr
	if q.Node != 0 {
		var ok bool
		if addr, ok = n.view.Addr(q.Node); !ok {
			n.clients.Reply(id, core.Faultf(core.CodeUnheard, "there is no member %s", q.Node))
			return
		}
	}
	p := &probing{Pending: requests.Pending{ID: id}, n: n, ticket: n.clients.Ticket(), target: q.Node, addr: addr, sent: n.view.Now(), waiting: 2, stream: true}
	p.view.Target = addr.String()
	if q.Node != 0 {
		p.view.Target = n.view.Name(q.Node)
		p.waiting += n.helpersFor(q.Node)
	}
	n.clients.Wait(p)
	n.host.SendEcho(addr, &wire.Envelope{ReplyTo: n.view.Self().Addr.String(), Body: &wire.Envelope_Echo{Echo: &wire.Echo{Nonce: p.ticket}}})
	n.host.Reach(membership.Reach{Ticket: p.ticket, Target: q.Node, Addr: addr, Helpers: Helpers, Wait: probeLimit})
	peer := n.linkPeer(q.Node, addr)
	p.view.Mode = peer.Mode
	n.stepper.Do(n.view.Now(), linkprobe.Start{Ticket: p.ticket, Peers: []linkprobe.Peer{peer}, Helpers: n.linkHelpers(), Links: q.Among})
}

// measured takes the result of the direct datagrams.
func (p *probing) measured(n *Part, r linkprobe.Result) {
	p.view.Link, p.view.UDP = r, Reach{OK: true, RTT: r.Mean}
	if r.Mean < 0 {
		p.view.UDP = Reach{Error: "no answer"}
	}
	n.probeWay(p)
}

// helpersFor counts the members that can probe another one for this node.
func (n *Part) helpersFor(target core.NodeID) int {
	if target == n.view.ID() {
		return 0
	}
	count := 0
	for _, row := range n.view.Table().Rows() {
		if row.ID != n.view.ID() && row.ID != target && row.Living() {
			count++
		}
	}
	return min(count, Helpers)
}

// Reached is the answer of a helper.
func (n *Part) Reached(f membership.Reached) {
	p := n.probing(f.Ticket)
	if p == nil || f.Via == 0 {
		return
	}
	r := Reach{OK: f.OK, RTT: f.RTT, Node: n.view.Name(f.Via)}
	if !f.OK {
		r.Error = "no answer"
	}
	p.view.Via = append(p.view.Via, r)
	n.probeWay(p)
}

// HandleEcho answers a probe over a stream, or is such an answer. It comes on a stream of this
// node's own, which shows that the way there is open, too.
func (n *Part) HandleEcho(e *wire.Envelope, m *wire.Echo) {
	if !m.Reply {
		if to, err := netip.ParseAddrPort(e.ReplyTo); err == nil {
			n.host.SendEcho(to, &wire.Envelope{Body: &wire.Envelope_Echo{Echo: &wire.Echo{Nonce: m.Nonce, Reply: true}}})
		}
		return
	}
	p, from := n.probing(m.Nonce), core.NodeID(e.From)
	switch {
	case p == nil || !p.stream:
	case p.target != 0 && from != p.target:
		p.view.AnsweredBy = n.view.Name(from)
		n.streamFailed(p, p.view.AnsweredBy+" answers at its address")
	default:
		p.stream = false
		p.view.TCP = Reach{OK: true, RTT: n.view.Now().Sub(p.sent)}
		n.probeWay(p)
	}
}

// StreamLost ends the stream's part of probes of an address.
func (n *Part) StreamLost(to netip.AddrPort, refused bool) {
	why := "the connection broke, or could not be made"
	if refused {
		why = "connection refused"
	}
	for p := range requests.Waiting[*probing](n.clients) {
		if p.stream && p.addr == to {
			n.streamFailed(p, why)
		}
	}
}

func (n *Part) streamFailed(p *probing, why string) {
	p.stream = false
	p.view.TCP = Reach{Error: why}
	n.probeWay(p)
}

// Serve ends the stream's part when it takes too long. The datagrams' have a limit of
// their own.
func (p *probing) Serve() core.Instant {
	n := p.n
	if !p.stream || p.waiting > 1 { // the datagrams tell what the stream may take
		return core.Never
	}
	limit := p.streamLimit()
	if end := p.sent.Add(limit); n.view.Now() < end {
		return end
	}
	n.streamFailed(p, fmt.Sprintf("no answer within %v", limit))
	return core.Never
}

// streamLimit returns how long the stream may take on a link like the measured one.
func (p *probing) streamLimit() time.Duration {
	link := p.view.Link
	if link.Answered > 0 && link.Answered < link.Sent {
		return maxStreamLimit
	}
	trip := max(link.Mean, 0)
	for _, via := range p.view.Via {
		if via.OK && link.Mean < 0 {
			trip = max(trip, via.RTT)
		}
	}
	return min(probeLimit+streamTrips*trip, maxStreamLimit).Round(time.Second)
}

// probeWay counts one way as answered; the last one answers the client.
func (n *Part) probeWay(p *probing) {
	if p.waiting--; p.waiting == 0 {
		n.clients.Reply(p.ID, p.view)
	}
}

func (n *Part) probing(ticket uint64) *probing {
	for p := range requests.Waiting[*probing](n.clients) {
		if p.ticket == ticket {
			return p
		}
	}
	return nil
}

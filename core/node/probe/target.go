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
	// Helpers is how many other members are asked to ping a target.
	Helpers = 3
	// baseTimeout is how long a helper may take to answer, and a stream on a fast link.
	baseTimeout = 2 * time.Second
	// streamTrips is how many round trips a stream gets in addition, because each side may
	// have to open a connection.
	streamTrips = 7
	// maxStreamTimeout is the most that a stream gets. On a lossy link it gets all of that,
	// for retransmissions.
	maxStreamTimeout = 7 * time.Second
)

// Target asks how the member Node can be reached, or the node at Addr if Node is 0. The
// answer is a [View].
type Target struct {
	request
	Node core.NodeID
	Addr netip.AddrPort
	// Concurrent is how many targets the client probes at the same time.
	Concurrent int
}

// A View reports each way to a target: by datagram, by stream, and from each helper.
type View struct {
	Target   string // the member's name, or the address
	UDP, TCP Reach
	Via      []Reach
	// Link is what the datagrams on the direct link showed, and Mode which kind they were.
	Link linkprobe.Result
	Mode linkprobe.Mode
	// AnsweredBy names the node that answered at the target's address, if it is another one.
	AnsweredBy string
}

// A Reach is the result of one way to a target.
type Reach struct {
	Node  string // the helper's name, for Via
	OK    bool
	RTT   time.Duration
	Error string
}

// A targetProbe is the waiter of a Target.
type targetProbe struct {
	requests.Pending
	part       *Part
	ticket     uint64
	target     core.NodeID // 0 is any node at addr
	addr       netip.AddrPort
	started    core.Instant
	result     View
	remaining  int // ways without a result: the datagrams, the stream and each helper
	awaitsEcho bool
}

func (p *Part) handleTarget(id uint64, q Target) {
	addr := q.Addr
	if q.Node != 0 {
		var ok bool
		if addr, ok = p.view.Addr(q.Node); !ok {
			p.clients.Reply(id, core.Faultf(core.CodeUnheard, "there is no member %s", q.Node))
			return
		}
	}
	w := &targetProbe{
		Pending: requests.Pending{ID: id}, part: p, ticket: p.clients.Ticket(), target: q.Node, addr: addr,
		started: p.view.Now(), result: View{Target: addr.String()}, remaining: 2, awaitsEcho: true,
	}
	if q.Node != 0 {
		w.result.Target = p.view.Name(q.Node)
		w.remaining += p.countHelpers(q.Node)
	}
	p.clients.Wait(w)
	p.host.SendEcho(addr, &wire.Envelope{ReplyTo: p.view.Self().Addr.String(), Body: &wire.Envelope_Echo{Echo: &wire.Echo{Nonce: w.ticket}}})
	p.host.Reach(membership.Reach{Ticket: w.ticket, Target: q.Node, Addr: addr, Helpers: Helpers, Wait: baseTimeout})
	peer := p.linkPeer(q.Node, addr)
	w.result.Mode = peer.Mode
	p.stepper.Do(p.view.Now(), linkprobe.Start{Ticket: w.ticket, Peers: []linkprobe.Peer{peer}, Helpers: p.linkHelpers(), Links: q.Concurrent})
}

// countHelpers returns how many members Host.Reach will ask to ping target.
func (p *Part) countHelpers(target core.NodeID) int {
	if target == p.view.ID() {
		return 0
	}
	count := 0
	for _, row := range p.view.Table().Rows() {
		if row.ID != p.view.ID() && row.ID != target && row.Living() {
			count++
		}
	}
	return min(count, Helpers)
}

// findTarget returns the open probe with a ticket, or nil.
func (p *Part) findTarget(ticket uint64) *targetProbe {
	for w := range requests.Waiting[*targetProbe](p.clients) {
		if w.ticket == ticket {
			return w
		}
	}
	return nil
}

// Reached records a helper's result. It ignores that of the direct ping, because the link
// prober measures that way.
func (p *Part) Reached(f membership.Reached) {
	w := p.findTarget(f.Ticket)
	if w == nil || f.Via == 0 {
		return
	}
	r := Reach{OK: f.OK, RTT: f.RTT, Node: p.view.Name(f.Via)}
	if !f.OK {
		r.Error = "no answer"
	}
	w.result.Via = append(w.result.Via, r)
	w.finishWay()
}

// HandleEcho answers an echo, or records the answer to one of this node. The answer goes
// on a stream that the answering node opens, which tests the reverse direction too.
func (p *Part) HandleEcho(e *wire.Envelope, m *wire.Echo) {
	if !m.Reply {
		if to, err := netip.ParseAddrPort(e.ReplyTo); err == nil {
			p.host.SendEcho(to, &wire.Envelope{Body: &wire.Envelope_Echo{Echo: &wire.Echo{Nonce: m.Nonce, Reply: true}}})
		}
		return
	}
	w, from := p.findTarget(m.Nonce), core.NodeID(e.From)
	switch {
	case w == nil || !w.awaitsEcho:
	case w.target != 0 && from != w.target:
		w.result.AnsweredBy = p.view.Name(from)
		w.recordStream(Reach{Error: w.result.AnsweredBy + " answers at its address"})
	default:
		w.recordStream(Reach{OK: true, RTT: p.view.Now().Sub(w.started)})
	}
}

// StreamLost fails the stream test of each probe that awaits an echo from an address.
func (p *Part) StreamLost(to netip.AddrPort, refused bool) {
	why := "the connection broke, or could not be made"
	if refused {
		why = "connection refused"
	}
	for w := range requests.Waiting[*targetProbe](p.clients) {
		if w.awaitsEcho && w.addr == to {
			w.recordStream(Reach{Error: why})
		}
	}
}

// Serve fails the stream test when it takes too long. The timeout depends on the results of
// the other ways, so Serve waits for those, which have their own timeouts.
func (w *targetProbe) Serve() core.Instant {
	if !w.awaitsEcho || w.remaining > 1 {
		return core.Never
	}
	timeout := w.streamTimeout()
	if deadline := w.started.Add(timeout); w.part.view.Now() < deadline {
		return deadline
	}
	w.recordStream(Reach{Error: fmt.Sprintf("no answer within %v", timeout)})
	return core.Never
}

// streamTimeout returns how long the stream may take on the link as it was measured.
func (w *targetProbe) streamTimeout() time.Duration {
	link := w.result.Link
	if link.Answered > 0 && link.Answered < link.Sent {
		return maxStreamTimeout
	}
	rtt := max(link.Mean, 0)
	for _, via := range w.result.Via {
		if via.OK && link.Mean < 0 {
			rtt = max(rtt, via.RTT)
		}
	}
	return min(baseTimeout+streamTrips*rtt, maxStreamTimeout).Round(time.Second)
}

// recordLink records the result of the direct datagrams.
func (w *targetProbe) recordLink(r linkprobe.Result) {
	w.result.Link, w.result.UDP = r, Reach{OK: true, RTT: r.Mean}
	if r.Mean < 0 {
		w.result.UDP = Reach{Error: "no answer"}
	}
	w.finishWay()
}

// recordStream records the result of the echo.
func (w *targetProbe) recordStream(r Reach) {
	w.result.TCP, w.awaitsEcho = r, false
	w.finishWay()
}

// finishWay counts one way as finished, and answers the client after the last.
func (w *targetProbe) finishWay() {
	if w.remaining--; w.remaining == 0 {
		w.part.clients.Reply(w.ID, w.result)
	}
}

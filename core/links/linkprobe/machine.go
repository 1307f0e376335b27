package linkprobe

import (
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// Mode is the kind of datagram that a peer answers.
type Mode int

// The modes.
const (
	Probes Mode = iota // a member that runs this package
	Echoes             // any node at an address
)

// Peer is the other end of a link. Its ID is zero in mode Echoes.
type Peer struct {
	ID   core.NodeID
	Addr netip.AddrPort
	Mode Mode
}

// Event is the input of a Machine.
type Event interface{ event() }

// The events.
type (
	// Tick says that time has passed; it is due at Next.
	Tick struct{}

	// Start measures the links to Peers. Done follows with the same Ticket.
	Start struct {
		Ticket uint64
		Peers  []Peer
		// Helpers are members that can relay queries.
		Helpers []core.NodeID
		// Links is how many links the caller measures at the same time, if that is more
		// than Peers. The more there are, the fewer probes each gets.
		Links int
	}

	// Received is a datagram of this node's cluster, or an echo reply. Packet is read
	// during the step only.
	Received struct{ Packet *wire.Packet }
)

func (Tick) event()     {}
func (Start) event()    {}
func (Received) event() {}

// Effect is the output of a Machine.
type Effect interface{ effect() }

// The effects.
type (
	// Send sends a datagram to a member, or to Addr if that is valid. The caller fills in
	// the sender.
	Send struct {
		To     core.NodeID
		Addr   netip.AddrPort
		Packet wire.Packet
	}

	// Done ends a Start with a result for each peer, in their order.
	Done struct {
		Ticket  uint64
		Results []Result
	}
)

func (Send) effect() {}
func (Done) effect() {}

// Options configures a Machine.
type Options struct {
	Self     core.NodeID
	Instance core.Instance
	// Overhead is how many bytes sealing adds to a datagram.
	Overhead int
}

// Machine measures links, and answers and relays the probes of other members.
type Machine struct {
	// Contacts must be told of the datagrams that the node sends and receives.
	Contacts Contacts

	opts      Options
	reflector reflector
	started   uint64 // links so far
	links     []*link
	byNonce   map[uint64]*link
	next      core.Instant
	out       []Effect
}

// job is one Start under way.
type job struct {
	ticket  uint64
	helpers []core.NodeID
	links   []*link
	open    int
}

// New returns a machine that measures nothing yet.
func New(o Options) *Machine {
	return &Machine{opts: o, byNonce: map[uint64]*link{}, next: core.Never}
}

// Next returns when a Tick is due.
func (m *Machine) Next() core.Instant { return m.next }

// Step handles an event. The effects are valid until the next Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	clear(m.out)
	m.out = m.out[:0]
	switch ev := ev.(type) {
	case Tick:
		m.tick(now)
	case Start:
		m.start(now, ev)
	case Received:
		m.receive(now, ev.Packet)
	}
	return m.out
}

// start spreads the links over the first interval, so that their probes form no bursts.
func (m *Machine) start(now core.Instant, ev Start) {
	if len(ev.Peers) == 0 {
		m.out = append(m.out, Done{Ticket: ev.Ticket})
		return
	}
	links := max(ev.Links, len(ev.Peers))
	interval := min(max(minInterval, time.Duration(links)*linkInterval), trainTime/2)
	j := &job{ticket: ev.Ticket, helpers: ev.Helpers, open: len(ev.Peers)}
	for _, peer := range ev.Peers {
		m.started++
		l := &link{
			job: j, peer: peer, began: now, interval: interval, train: min(int(trainTime/interval), maxTrain),
			nonce: uint64(m.opts.Instance)<<40 ^ m.started<<seqBits,
			next:  now.Add(interval * time.Duration(m.started%uint64(links)) / time.Duration(links)),
		}
		j.links, m.links, m.byNonce[l.nonce] = append(j.links, l), append(m.links, l), l
		m.next = core.Earlier(m.next, l.next)
	}
}

func (m *Machine) tick(now core.Instant) {
	m.next = core.Never
	m.links = slices.DeleteFunc(m.links, func(l *link) bool {
		if m.byNonce[l.nonce] == nil {
			return true
		}
		if now >= l.next {
			due := l.due(now)
			if len(due) == 0 {
				m.finish(l)
				return true
			}
			for _, c := range due {
				m.probe(now, l, c)
			}
		}
		m.next = core.Earlier(m.next, l.next)
		return false
	})
}

// probe sends the next probe of a link.
func (m *Machine) probe(now core.Instant, l *link, c class) {
	seq := len(l.sentAt)
	l.sentAt = append(l.sentAt, now)
	l.sent[c] |= 1 << seq
	kind := [...]wire.Kind{Probes: wire.KindProbe, Echoes: wire.KindEcho}[l.peer.Mode]
	p := wire.Packet{Kind: kind, Nonce: l.nonce | uint64(seq), Target: l.peer.ID}
	switch c {
	case largeOut:
		p.Probe.Size = m.payload(l.peer.Addr, Large)
	case fullOut:
		p.Probe.Size = m.payload(l.peer.Addr, Full)
	case largeBack:
		p.Probe.ReplySize = m.payload(l.peer.Addr, Large)
	case fullBack:
		p.Probe.ReplySize = m.payload(l.peer.Addr, Full)
	}
	m.out = append(m.out, Send{To: l.peer.ID, Addr: l.peer.Addr, Packet: p})
	if c != query || l.peer.Mode != Probes || len(l.trips) > 0 {
		return
	}
	helpers := slices.DeleteFunc(slices.Clone(l.job.helpers), func(id core.NodeID) bool { return id == l.peer.ID })
	if len(helpers) > 0 {
		p.Probe.Origin = m.opts.Self
		m.out = append(m.out, Send{To: helpers[seq%len(helpers)], Packet: p})
	}
}

// payload returns the length of the datagram that makes an IP packet of a size.
func (m *Machine) payload(to netip.AddrPort, size int) uint16 {
	headers := 40 + 8
	if to.Addr().Unmap().Is4() {
		headers = 20 + 8
	}
	return uint16(size - headers - m.opts.Overhead)
}

func (m *Machine) receive(now core.Instant, p *wire.Packet) {
	switch p.Kind {
	case wire.KindEchoReply:
		m.answer(now, Echoes, 0, p)
	case wire.KindProbe, wire.KindProbeReply:
		sender := p.From
		if p.Probe.Origin != 0 {
			sender = p.Probe.Origin
		}
		switch {
		case p.Target != m.opts.Self:
			if p.Probe.Origin == p.From { // only the first hop relays
				m.out = append(m.out, Send{To: p.Target, Packet: wire.Packet{Kind: p.Kind, Nonce: p.Nonce, Target: p.Target, Probe: p.Probe}})
			}
		case p.Kind == wire.KindProbe:
			m.reflect(now, sender, p)
		default:
			m.answer(now, Probes, sender, p)
		}
	}
}

// answer passes an answer to the link that waits for it, if there is one.
func (m *Machine) answer(now core.Instant, mode Mode, from core.NodeID, p *wire.Packet) {
	l := m.byNonce[p.Nonce&^seqMask]
	if l == nil || l.peer.Mode != mode || l.peer.ID != from {
		return
	}
	if l.answer(now, int(p.Nonce&seqMask), p.Probe); l.complete() {
		m.finish(l)
	}
}

// finish ends a link, and its job with the last one. The next tick removes it from links.
func (m *Machine) finish(l *link) {
	delete(m.byNonce, l.nonce)
	j := l.job
	if j.open--; j.open > 0 {
		return
	}
	done := Done{Ticket: j.ticket}
	for _, l := range j.links {
		r := l.result()
		at, heard := m.Contacts.Last(l.peer.ID)
		r.Heard = l.answered != 0 || heard && at >= l.began
		done.Results = append(done.Results, r)
	}
	m.out = append(m.out, done)
}

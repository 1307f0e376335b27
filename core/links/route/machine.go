package route

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/machinekit/ticket"
)

const (
	// watchEvery is the probe interval of a watched link that works, and
	// relayedEvery that of a broken one.
	watchEvery   = 5 * time.Second
	relayedEvery = 2 * time.Second
	// watchFirst is the wait before the first probe of a watched link. A new leader's dials must not
	// delay its first commits, but a member may have lacked TCP since long before the election.
	watchFirst = 250 * time.Millisecond
	// shortTrip is a round trip, handshake included, below which one sample of a link is enough.
	shortTrip = 50 * time.Millisecond
	// longTrip is a round trip that delays a failover. A needed link with one is probed every
	// searchFirst, so that the timeouts shrink again as soon as a congestion ends.
	longTrip = 100 * time.Millisecond
	// directPatience is how long, beyond three round trips, the direct link may
	// take to answer before relays are tried.
	directPatience = 250 * time.Millisecond
	// brokenAfter is how long, beyond the time that a relayed handshake takes, a
	// search lasts before its link is reported.
	brokenAfter = 2 * time.Second
	// searchFirst and searchMost bound the interval between rounds of a search;
	// searchDead is the interval for a peer that is believed dead.
	searchFirst = time.Second
	searchMost  = 4 * time.Second
	searchDead  = 10 * time.Second
	// slowPeerPatience is how long a search waits for a peer on a direct link that
	// the kernel finds in order, before it tries new relays.
	slowPeerPatience = 15 * time.Second
	// relaysAtOnce is how many relays one round tries, and relaysInAll how many
	// all searches share. Each gets at least one.
	relaysAtOnce = 3
	relaysInAll  = 12
	// returnAfter is how many direct probes in a row must be answered before a
	// relay is given up.
	returnAfter = 2
	// handshakeTrips is how many round trips the first probe through a relay
	// takes: each direction opens a tunnel of two legs.
	handshakeTrips = 12
	// inUse is how long after its last frame a peer is worth a search, and
	// keepUnused how long a broken link to it is tracked.
	inUse      = 15 * time.Second
	keepUnused = time.Minute
	// dialBackAgain is the interval between requests to dial back. A peer that
	// has asked this member is not asked for dialBackQuiet, or two members
	// behind firewalls would ask each other for ever.
	dialBackAgain = time.Second
	dialBackQuiet = 10 * time.Second
	// openMost bounds the unanswered probes that are remembered for one peer.
	openMost = 32
	// promptedMost bounds the probes that the peer's own probes prompt in one round of a search.
	promptedMost = 12
)

// Options connect the machine to the member's view of its cluster. The
// functions' results may change between steps.
type Options struct {
	// Relays returns the members that may relay to a peer, best first.
	Relays func(peer core.NodeID) []core.NodeID
	// Alive reports whether the failure detector believes that a peer lives.
	Alive func(peer core.NodeID) bool
	// Needed reports whether the cluster depends on the link to a peer, so that
	// it is tracked while broken even if nothing is sent.
	Needed func(peer core.NodeID) bool
	// RTT returns the failure detector's round trip to a peer, or 0.
	RTT func(peer core.NodeID) time.Duration
	// Overload lengthens all timeouts; nil if there is no gauge.
	Overload *overload.Gauge
	// Tickets numbers the probes. If it is nil, they count from 1.
	Tickets *ticket.Source
}

// Machine holds one member's paths. It is not safe for concurrent use.
type Machine struct {
	opt      Options
	paths    map[core.NodeID]*path
	next     core.Instant
	effects  []Effect
	searched bool // a search was open at the last tick, or has begun since
}

// New returns a machine whose paths are all direct.
func New(opt Options) *Machine {
	opt.Tickets = cmp.Or(opt.Tickets, new(ticket.Source))
	return &Machine{opt: opt, paths: map[core.NodeID]*path{}, next: core.Never}
}

// Next returns the time at which a Tick is due.
func (m *Machine) Next() core.Instant { return m.next }

// Step handles one event. The result is valid until the next Step.
func (m *Machine) Step(now core.Instant, ev Event) []Effect {
	m.effects = m.effects[:0]
	switch ev := ev.(type) {
	case Tick:
		m.tick(now)
	case Trouble:
		m.trouble(now, ev)
	case Undialled:
		m.undialled(now, ev)
	case Dialled:
		if p := m.paths[ev.Peer]; p != nil {
			m.connected(now, p)
		}
	case DialledBack:
		m.path(ev.Peer).dialBack = now.Add(dialBackQuiet)
	case Asked:
		m.asked(now, ev)
	case Answered:
		m.answered(now, ev)
	case Watch:
		m.watch(now, ev.Peers)
	case Recheck:
		if p := m.path(ev.Peer); p.searching == 0 {
			m.probe(now, p, p.via)
		}
	case Restarted:
		m.restarted(now, ev)
	case Suspected:
		m.suspected(now, m.path(ev.Peer))
	case Returned:
		m.returned(now, m.path(ev.Peer))
	case Silent:
		m.avoid(now, ev.Relay)
	case Forget:
		if p := m.paths[ev.Peer]; p != nil {
			m.reset(p)
			delete(m.paths, ev.Peer)
		}
	}
	return m.effects
}

// Use records that a frame is sent to a peer, and returns the relay that it
// takes, or 0 for the direct link.
func (m *Machine) Use(now core.Instant, peer core.NodeID) core.NodeID {
	p := m.path(peer)
	p.used = now
	return p.via
}

// Hurry lets a search for a path to a peer try relays as soon as on a local network. It is for the
// renewal of a lock, which cannot wait for round trips that were measured during a past congestion.
func (m *Machine) Hurry(peer core.NodeID) {
	if p := m.paths[peer]; p != nil && p.searching != 0 && p.rounds == 0 {
		m.wake(p, p.searching.Add(directPatience+2*m.opt.Overload.Slack()))
	}
}

// Via returns the relay to a peer, or 0 for the direct link.
func (m *Machine) Via(peer core.NodeID) core.NodeID {
	if p := m.paths[peer]; p != nil {
		return p.via
	}
	return 0
}

// RTT returns the round trip of the path to a peer, or 0 if it is not known.
func (m *Machine) RTT(peer core.NodeID) time.Duration {
	rtt := m.opt.RTT(peer)
	switch p := m.paths[peer]; {
	case p == nil:
	case p.samples.full() && (p.via != 0 || rtt == 0 || p.watched):
		return p.samples.least()
	case p.watched && p.samples.count > 0:
		// The last ping may have waited for a stopped peer, and would then slow down an election.
		return min(rtt, slices.Min(p.samples.last[:p.samples.count]))
	}
	return rtt
}

// trip returns the time that timeouts allow for each round trip to a peer. Most allow
// two or more, so that they grow by about the slack for overload.
func (m *Machine) trip(peer core.NodeID) time.Duration {
	return m.RTT(peer) + m.opt.Overload.Slack()/2
}

// Unreachable returns for how long no path to a peer has answered, or 0 while
// one works.
func (m *Machine) Unreachable(now core.Instant, peer core.NodeID) time.Duration {
	if p := m.paths[peer]; p != nil && p.searching != 0 {
		return max(1, now.Sub(p.searching)-handshakeTrips*cmp.Or(m.RTT(peer), p.relayRTT)-2*m.opt.Overload.Slack())
	}
	return 0
}

// MaySearch reports whether a search for a path may be in progress. It takes constant time, and can
// remain true until the first tick after the last search.
func (m *Machine) MaySearch() bool { return m.searched }

// Unanswered returns for how long a watched peer has answered no probe. Unlike Unreachable, it
// also grows if the peer's kernel accepts the probes for a stopped process.
func (m *Machine) Unanswered(now core.Instant, peer core.NodeID) time.Duration {
	p := m.paths[peer]
	if p == nil || !p.watched || p.asking == 0 {
		return 0
	}
	return max(0, now.Sub(p.asking)-handshakeTrips*cmp.Or(m.RTT(peer), p.relayRTT))
}

// Changing reports whether a search for a path to a peer has begun so lately that
// it may yet succeed, or has just ended with a relay.
func (m *Machine) Changing(now core.Instant, peer core.NodeID) bool {
	p := m.paths[peer]
	switch {
	case p == nil:
		return false
	case p.searching != 0:
		return m.Unreachable(now, peer) < brokenAfter
	}
	return p.via != 0 && !p.samples.full()
}

// Confirmed reports whether the path to a peer has answered a probe lately, and
// has given no trouble since.
func (m *Machine) Confirmed(now core.Instant, peer core.NodeID) bool {
	p := m.paths[peer]
	return p != nil && p.searching == 0 && p.confirmed != 0 && now.Sub(p.confirmed) < watchEvery
}

// Bypassed reports whether a peer has lately answered on a path that the
// failure detector's datagrams do not take.
func (m *Machine) Bypassed(now core.Instant, peer core.NodeID) bool {
	return now < m.BypassedUntil(peer)
}

// BypassedUntil returns when Bypassed ends unless the peer answers again.
func (m *Machine) BypassedUntil(peer core.NodeID) core.Instant {
	p := m.paths[peer]
	switch {
	case p == nil:
		return 0
	case p.searching != 0:
		return min(p.grace, p.searching.Add(directPatience)) // a redial causes a short search
	case p.via == 0 && !p.noUDP:
		return p.grace
	}
	return p.confirmed.Add(relayedEvery + m.probeLimit(p))
}

// Link is a direct link of this member's that does not work.
type Link struct {
	Peer core.NodeID
	// Via is the member that relays, or 0 if there is none.
	Via core.NodeID
	// UDPOnly means that streams pass.
	UDPOnly bool
}

// Broken returns this member's broken links, sorted by peer. A dead peer looks
// like a broken link; the caller tells them apart.
func (m *Machine) Broken() []Link {
	var links []Link
	for _, p := range m.paths { // sorted below
		if p.reported.Peer != 0 {
			links = append(links, p.reported)
		}
	}
	slices.SortFunc(links, func(a, b Link) int { return cmp.Compare(a.Peer, b.Peer) })
	return links
}

// ExpectDatagram records that a peer owes this member a datagram, and reports
// whether one is overdue already.
func (m *Machine) ExpectDatagram(now core.Instant, peer core.NodeID) (overdue bool) {
	p := m.path(peer)
	if p.expected == 0 {
		p.expected = now
	}
	if now.Sub(p.expected) < directPatience+2*m.trip(peer) {
		return false
	}
	m.wake(p, now.Add(relayedEvery))
	return true
}

// suspected finds out whether a suspect lacks only UDP, before the failure detector's verdict.
// The probe that has failed counts as half of the usual wait for a datagram.
func (m *Machine) suspected(now core.Instant, p *path) {
	if p.expected == 0 {
		p.expected = now.Add(-relayedEvery / 2)
	}
	if p.searching == 0 {
		m.wake(p, now.Add(relayedEvery/2+directPatience+2*m.trip(p.peer)))
	}
}

// LacksUDP reports whether a peer answers probes, and no datagrams.
func (m *Machine) LacksUDP(peer core.NodeID) bool {
	p := m.paths[peer]
	return p != nil && p.noUDP
}

// GotDatagram records that a peer's datagram has arrived.
func (m *Machine) GotDatagram(now core.Instant, peer core.NodeID) {
	p := m.paths[peer]
	if p == nil {
		return
	}
	if p.grace != 0 && m.opt.Alive(peer) {
		p.grace = 0
	}
	if p.expected = 0; p.noUDP {
		p.noUDP = false
		m.wake(p, now)
	}
}

// ExpectNothing records that no peer owes this member a datagram any more.
func (m *Machine) ExpectNothing(now core.Instant) {
	for _, peer := range slices.Sorted(maps.Keys(m.paths)) {
		m.GotDatagram(now, peer)
	}
}

func (m *Machine) path(peer core.NodeID) *path {
	p := m.paths[peer]
	if p == nil {
		p = &path{peer: peer, due: core.Never}
		m.paths[peer] = p
	}
	return p
}

// wake has a path looked at no later than at.
func (m *Machine) wake(p *path, at core.Instant) {
	p.due = core.Earlier(p.due, at)
	m.next = core.Earlier(m.next, at)
}

func (m *Machine) tick(now core.Instant) {
	if now < m.next {
		return
	}
	m.next = core.Never
	m.searched = false
	for _, peer := range slices.Sorted(maps.Keys(m.paths)) {
		p := m.paths[peer]
		m.checkRelay(now, p)
		if now >= p.due {
			p.due = core.Never
			m.visit(now, p)
		}
		m.next = core.Earlier(m.next, p.due)
		m.searched = m.searched || p.searching != 0
	}
}

func (m *Machine) watch(now core.Instant, peers []core.NodeID) {
	for _, p := range m.paths { // in any order: each path is changed on its own
		p.watched = p.watched && slices.Contains(peers, p.peer)
	}
	for _, peer := range peers {
		if p := m.path(peer); !p.watched {
			p.watched = true
			p.asking = 0 // an old probe may have been lost, and never repeated
			m.wake(p, now.Add(watchFirst))
		}
	}
}

func (m *Machine) undialled(now core.Instant, ev Undialled) {
	p := m.path(ev.Peer)
	switch {
	case !m.opt.Alive(ev.Peer):
	case ev.Call != 0:
		m.put(DialBack(ev))
	case now >= p.dialBack:
		p.dialBack = now.Add(dialBackAgain)
		m.put(DialBack(ev))
	}
	m.trouble(now, Trouble{Peer: ev.Peer})
}

func (m *Machine) put(f Effect) { m.effects = append(m.effects, f) }

package route

import (
	"slices"
	"time"

	"hb/core"
)

// path is the state of the way to one peer.
type path struct {
	peer    core.NodeID
	via     core.NodeID  // the relay in use; 0: the direct link
	used    core.Instant // when the last frame was sent
	watched bool
	// connected is when a dial last got through, before its handshake.
	connected core.Instant
	due       core.Instant // of the next visit

	search
	outage
	open      []sentProbe
	confirmed core.Instant // when the path in use last answered
	asking    core.Instant // when the first probe since the last answer left; 0: none has
	direct    int          // answers in a row on the direct link while a relay is in use
	samples   samples
	dialBack  core.Instant // no request to dial back before this

	expected core.Instant // since when a datagram is expected; 0: none is
	noUDP    bool
	reported Link // zero: the link is not reported as broken

	// grace is until when a peer still counts as bypassed after its relay was given up. By then the
	// failure detector has it alive again, or it is known to lack UDP.
	grace core.Instant
}

// search is the state of a search for a path that answers.
type search struct {
	searching core.Instant // when it began; 0: there is none
	rounds    int
	prompted  int         // the probes of this round that the peer's probes have prompted
	repeated  bool        // a probe was sent again after its tunnel had failed
	cursor    int         // the next relay to try
	hint      core.NodeID // a relay that has worked for the peer
	// spareRelays is until when only the hint is tried, because the direct link
	// seems to work and the peer to be slow.
	spareRelays core.Instant
	// dialled means that a dial has succeeded. Only the first one spares relays, since
	// a link may pass dials and nothing else.
	dialled bool
	// relayRTT is the longest round trip to a relay that was tried. It stands in
	// for the peer's if that was never measured.
	relayRTT time.Duration
}

// sentProbe is a probe that has not been answered.
type sentProbe struct {
	nonce uint64
	via   core.NodeID
	at    core.Instant
}

// samples holds the last round trips. Their minimum leaves out handshakes and
// queueing.
type samples struct {
	last           [3]time.Duration
	count          int
	sent, answered core.Instant // of the latest
}

// add records a round trip. A peer that was stopped or cut off answers many probes at once. Such
// a burst counts as one sample, or the outage would pass for a long link, and stretch all timeouts.
func (s *samples) add(sent, answered core.Instant) {
	burst := s.count > 0 && sent < s.answered && answered.Sub(s.answered) < sent.Sub(s.sent)/2
	if burst {
		s.count--
	}
	s.sent, s.answered = sent, answered
	s.last[s.count%len(s.last)] = answered.Sub(sent)
	s.count++
}

func (s *samples) full() bool           { return s.count >= len(s.last) }
func (s *samples) least() time.Duration { return slices.Min(s.last[:]) }

// probeLimit returns how long an answer may take on a path that works.
func (m *Machine) probeLimit(p *path) time.Duration {
	return relayedEvery + handshakeTrips*m.trip(p.peer)
}

func (m *Machine) probe(now core.Instant, p *path, via core.NodeID) {
	nonce := m.opt.Tickets.Next()
	if p.asking == 0 {
		p.asking = now
	}
	p.open = append(p.open[max(0, len(p.open)-openMost+1):], sentProbe{nonce, via, now})
	broken := p.searching != 0 || p.via != 0
	m.put(Probe{Peer: p.peer, Via: via, Nonce: nonce, Large: broken, Ping: !broken && p.expected != 0})
}

// wanted reports whether a path was used within d, or must be tracked anyway.
func (m *Machine) wanted(now core.Instant, p *path, d time.Duration) bool {
	return p.watched || p.used != 0 && now.Sub(p.used) < d
}

func (m *Machine) trouble(now core.Instant, ev Trouble) {
	p := m.path(ev.Peer)
	if ev.Via == 0 {
		p.direct, p.spareRelays, p.stalled = 0, 0, true
	}
	// An idle tunnel through a relay that has rebooted breaks at its first use, and a new one works.
	if ev.Via != 0 && ev.Failed && p.searching != 0 && !p.repeated && m.opt.Alive(p.peer) {
		p.repeated = true
		m.probe(now, p, ev.Via)
	}
	if ev.Via != p.via || p.searching != 0 || !m.wanted(now, p, inUse) && !m.opt.Needed(p.peer) {
		return
	}
	m.beginSearch(now, p)
	if ev.Failed {
		// Long enough for the failure detector to find that a process has died.
		m.wake(p, now.Add(directPatience/5+m.opt.Overload.Slack()))
	}
}

// connected records a successful dial. Once per search, it delays the use of relays so that a slow
// peer can finish its handshake. It does not if the previous handshake has just failed and this node
// is not overloaded, because the link then probably drops large packets.
func (m *Machine) connected(now core.Instant, p *path) {
	retry := p.confirmed < p.connected && now.Sub(p.connected) < slowPeerPatience && m.opt.Overload.Slack() == 0
	p.connected = now
	if p.searching != 0 && !p.dialled && !retry {
		p.dialled, p.spareRelays = true, now.Add(slowPeerPatience)
	}
}

// beginSearch probes the direct link and the relay in use, and schedules the first round for
// when those probes are late.
func (m *Machine) beginSearch(now core.Instant, p *path) {
	p.search, p.due = search{searching: now, hint: p.hint}, core.Never
	m.searched = true
	m.probe(now, p, 0)
	if p.via != 0 {
		m.probe(now, p, p.via)
	}
	m.wake(p, now.Add(directPatience+3*m.trip(p.peer)))
}

// asked follows a peer's probe: its path is worth trying, and a relayed one is a
// sign that the direct link is broken.
func (m *Machine) asked(now core.Instant, ev Asked) {
	p := m.paths[ev.Peer]
	if p == nil {
		return
	}
	m.expectRelayedProbe(now, p, ev.Via)
	switch {
	case ev.Via == 0:
		if p.searching != 0 && p.rounds > 0 {
			if p.stalled { // the peer's probe shows that TCP works again
				m.redial(now, p)
			}
			m.probeBack(now, p, 0)
		}
		return
	case p.searching != 0 && (p.rounds > 0 || p.stalled):
		// A direct link that has stalled at both ends is not waited for. This also tries the
		// hint, which the rounds skip if its own link is in doubt.
		m.probeBack(now, p, ev.Via)
	case p.searching == 0 && p.via == 0 && m.wanted(now, p, inUse):
		m.beginSearch(now, p)
		p.spareRelays = now.Add(slowPeerPatience)
	}
	p.hint = ev.Via
}

// probeBack tries the path by which the peer's probe has come. If the peer searches too, it does the
// same. Without a bound, the probes would circle until so many are open that no answer is recognized.
func (m *Machine) probeBack(now core.Instant, p *path, via core.NodeID) {
	if p.prompted < promptedMost {
		p.prompted++
		m.probe(now, p, via)
	}
}

func (m *Machine) restarted(now core.Instant, ev Restarted) {
	peer := ev.Peer
	p := m.paths[peer]
	if p == nil {
		return
	}
	if !ev.SameProcess || !p.noUDP { // a member without UDP refutes by TCP, again and again
		p.expected = 0
		p.noUDP = false
	}
	p.dialBack = 0
	p.asking = 0
	m.redial(now, p)
	switch {
	case p.searching == 0:
		if p.via != 0 || p.watched {
			m.probe(now, p, 0) // an idle stream to its last process would swallow the next frame
		}
	case m.wanted(now, p, searchMost) || m.opt.Needed(peer):
		m.beginSearch(now, p)
	default:
		// All members search for a leader that has died. Their tunnels would swamp its next process.
		m.reset(p)
	}
	m.report(now, p)
}

// visit does what is due on a path.
func (m *Machine) visit(now core.Instant, p *path) {
	broken := p.searching != 0 || p.via != 0 || p.expected != 0
	switch {
	case broken && !m.wanted(now, p, keepUnused) && !m.opt.Needed(p.peer):
		m.reset(p)
		return
	case p.searching != 0:
		m.round(now, p)
	case p.via != 0 && now.Sub(p.confirmed) > relayedEvery+m.probeLimit(p):
		m.beginSearch(now, p)
	case p.via != 0:
		m.probe(now, p, 0)
		m.probe(now, p, p.via)
		m.wake(p, now.Add(relayedEvery))
	case p.expected != 0 && now.Sub(p.expected) >= relayedEvery:
		m.probe(now, p, 0)
		m.wake(p, now.Add(relayedEvery))
	case p.watched:
		m.probe(now, p, 0)
		if p.samples.full() && (p.samples.least() < longTrip || !m.opt.Needed(p.peer)) {
			m.wake(p, now.Add(watchEvery))
		} else {
			m.wake(p, now.Add(searchFirst))
		}
	}
	m.report(now, p)
}

// round probes the direct link and the next few relays.
func (m *Machine) round(now core.Instant, p *path) {
	wait := min(searchFirst<<min(p.rounds/4, 8), searchMost)
	alive := m.opt.Alive(p.peer)
	if !alive && p.rounds >= 4 {
		wait = searchDead
	}
	m.probe(now, p, 0)
	if (alive || p.rounds > 0) && (m.wanted(now, p, inUse) || m.opt.Needed(p.peer)) {
		for _, via := range m.nextRelays(now, p) {
			p.relayRTT = max(p.relayRTT, m.RTT(via))
			m.probe(now, p, via)
		}
	}
	p.rounds++
	p.prompted = 0
	m.wake(p, now.Add(wait+m.opt.Overload.Slack()))
}

// nextRelays returns the relays for one round: the hint, and the others in turn.
func (m *Machine) nextRelays(now core.Instant, p *path) []core.NodeID {
	all := m.opt.Relays(p.peer)
	var some []core.NodeID
	if slices.Contains(all, p.hint) {
		some = append(some, p.hint)
	}
	if p.rounds == 0 {
		p.cursor = 0
	}
	if now < p.spareRelays {
		return some
	}
	for want := min(relaysAtOnce, len(some)+max(1, relaysInAll/m.searches()), len(all)); len(some) < want; {
		if via := all[p.cursor%len(all)]; !slices.Contains(some, via) {
			some = append(some, via)
		}
		p.cursor++
	}
	return some
}

// searches returns the number of live peers for which a path is being sought.
// It returns 1 if there are none, because callers divide by it.
func (m *Machine) searches() int {
	n := 0
	for _, p := range m.paths { // a count: the order does not matter
		if p.searching != 0 && m.opt.Alive(p.peer) {
			n++
		}
	}
	return max(1, n)
}

func (m *Machine) answered(now core.Instant, ev Answered) {
	p := m.paths[ev.Peer]
	if p == nil {
		return
	}
	i := slices.IndexFunc(p.open, func(s sentProbe) bool { return s.nonce == ev.Nonce })
	if i < 0 {
		return
	}
	p.asking = 0
	sent := p.open[i]
	p.open = slices.Delete(p.open, i, i+1)
	// The probes that this one has overtaken wait in a stalled connection, and do not show the round trip.
	p.open = slices.DeleteFunc(p.open, func(s sentProbe) bool { return s.via == sent.via && s.at < sent.at })
	switch {
	case p.searching != 0 && sent.at >= p.searching:
		m.switchTo(now, p, sent.via)
	case p.searching == 0 && p.via != 0 && sent.via == 0 && now.Sub(sent.at) <= m.probeLimit(p):
		p.direct++
		if p.direct >= returnAfter || now < p.preferDirect {
			m.switchTo(now, p, 0)
		}
	}
	if sent.via == p.via && p.searching == 0 {
		p.confirmed = now
		p.samples.add(sent.at, now)
		if p.isQuiet() && m.opt.Alive(p.peer) && now.Sub(sent.at) < shortTrip && !p.samples.full() {
			p.due = max(p.due, sent.at.Add(watchEvery)) // further samples would change no timeout
		}
		p.noUDP = p.via == 0 && p.expected != 0 && sent.at.Sub(p.expected) >= relayedEvery+2*m.trip(p.peer)
	}
	m.report(now, p)
}

// isQuiet reports whether a link is probed only because it is watched.
func (p *path) isQuiet() bool { return p.watched && p.via == 0 && p.expected == 0 && p.grace == 0 }

// switchTo ends a search, or the use of a relay, with a path that has answered.
func (m *Machine) switchTo(now core.Instant, p *path, via core.NodeID) {
	p.searching, p.confirmed, p.due = 0, now, core.Never
	m.wake(p, now.Add(relayedEvery))
	if p.expected != 0 {
		p.expected = now
	}
	if p.via != 0 && via == 0 {
		p.grace = now.Add(relayedEvery + m.probeLimit(p) + directPatience) // until the second probe is answered
	}
	if via != p.via {
		p.via, p.samples = via, samples{}
		p.direct = 0 // not if a search keeps the relay, or searches could keep a slower link out of use for ever
		// The other probes have waited for the same handshake, and do not show the round trip.
		p.open = slices.DeleteFunc(p.open, func(s sentProbe) bool { return s.via == via })
		m.put(Switched{Peer: p.peer, Via: via})
	}
}

// reset forgets what is known of a path.
func (m *Machine) reset(p *path) {
	if p.via != 0 {
		m.put(Switched{Peer: p.peer})
	}
	if p.reported != (Link{}) {
		m.put(Changed{})
	}
	*p = path{peer: p.peer, due: core.Never}
}

// report updates what Broken returns for a path.
func (m *Machine) report(now core.Instant, p *path) {
	var link Link
	switch {
	case m.Unreachable(now, p.peer) >= brokenAfter:
		link = Link{Peer: p.peer}
	case p.via != 0:
		link = Link{Peer: p.peer, Via: p.via}
	case p.noUDP:
		link = Link{Peer: p.peer, UDPOnly: true}
	}
	if link != p.reported {
		p.reported = link
		m.put(Changed{})
	}
}

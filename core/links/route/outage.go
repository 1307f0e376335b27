package route

import (
	"maps"
	"slices"
	"time"

	"hb/core"
)

// leastOutage is how long, beyond three round trips, a peer must have been unheard for its next
// packet to end an outage. After a shorter one the kernel retransmits soon enough.
const leastOutage = 500 * time.Millisecond

// outage is what a path needs to notice that its direct link works again.
type outage struct {
	heard   core.Instant // when something last arrived on the direct link
	stalled bool         // the driver has reported trouble with it since the last Redial
	// Until preferDirect, one direct answer ends the use of a relay. The relay has then only won
	// the race after an outage, and the link is not known to be unreliable.
	preferDirect core.Instant

	relayed  core.Instant // when the peer last probed through a relay
	relayDue core.Instant // when it should have done so again, or 0
}

// Hear records that something has arrived from a peer on the direct link. It reports whether that
// ends an outage, in which case the caller must step Returned.
func (m *Machine) Hear(now core.Instant, peer core.NodeID) (returned bool) {
	p := m.paths[peer]
	if p == nil {
		return false
	}
	silence := now.Sub(p.heard)
	p.heard = now
	return (p.stalled || p.searching != 0) && silence >= leastOutage+3*m.trip(peer)
}

// returned tries the direct link on a fresh connection.
func (m *Machine) returned(now core.Instant, p *path) {
	m.redial(now, p)
	if p.searching != 0 || p.via != 0 {
		m.probe(now, p, 0)
	}
}

func (m *Machine) redial(now core.Instant, p *path) {
	p.stalled = false
	newRelay := p.via != 0 && !p.samples.full()
	if newRelay || p.searching != 0 {
		p.preferDirect = now.Add(m.probeLimit(p))
	}
	m.put(Redial{Peer: p.peer})
}

// avoid begins a search for each path through a relay. The kernel would report a silent relay
// only after frames were lost, and a stopped one never.
func (m *Machine) avoid(now core.Instant, relay core.NodeID) {
	for _, peer := range slices.Sorted(maps.Keys(m.paths)) {
		if p := m.paths[peer]; p.via == relay && p.searching == 0 {
			m.beginSearch(now, p)
		}
	}
}

// expectRelayedProbe notes a probe of a peer that this member reaches through a relay. Such a peer
// probes both ways at once. If only the direct probe comes, the relay has failed, or the peer has
// left it. The peer may be the only one of the two that can see the relay fall silent.
func (m *Machine) expectRelayedProbe(now core.Instant, p *path, via core.NodeID) {
	patience := directPatience + 3*m.trip(p.peer)
	switch {
	case via != 0:
		p.relayed = now
		p.relayDue = 0
	case p.via != 0 && p.relayDue == 0 && now.Sub(p.relayed) > patience:
		p.relayDue = now.Add(patience)
		m.next = min(m.next, p.relayDue)
	}
}

// checkRelay begins a search if the relayed probe has not come.
func (m *Machine) checkRelay(now core.Instant, p *path) {
	if now < p.relayDue {
		m.next = min(m.next, p.relayDue)
		return
	}
	if p.relayDue != 0 && p.via != 0 && p.searching == 0 {
		m.beginSearch(now, p)
	}
	p.relayDue = 0
}

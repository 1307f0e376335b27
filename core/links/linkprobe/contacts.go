package linkprobe

import (
	"maps"
	"slices"
	"time"

	"hb/core"
)

const (
	// ackTime is how long after a ping its ack counts as missing.
	ackTime = 2 * time.Second
	// contactTime is how long a silent peer is remembered at least.
	contactTime = 7 * 24 * time.Hour
)

// Contacts tracks when each peer was last heard, and its latest round-trip time. The zero
// value is ready to use.
//
// A failure detector that repeats a ping cannot tell which one an ack answers, and takes no
// sample (Karn's algorithm). So its estimate stays low when a link suddenly gets slow.
// Contacts counts the acks instead: if there are as many as pings, none was lost, and the
// first ack answered the first ping.
type Contacts struct {
	peers map[core.NodeID]*contact
	kept  int // peers after the last sweep
}

type contact struct {
	heard    core.Instant // 0: never
	pinged   core.Instant
	rtt      time.Duration // 0: unknown
	attempts [3]attempt    // the latest first
}

// attempt is the pings with one nonce.
type attempt struct {
	nonce       uint64
	sent        core.Instant
	first       time.Duration // until the first ack
	pings, acks int32
}

func (c *Contacts) peer(now core.Instant, id core.NodeID) *contact {
	if p := c.peers[id]; p != nil {
		return p
	}
	if c.peers == nil {
		c.peers = map[core.NodeID]*contact{}
	}
	if len(c.peers) > 2*c.kept {
		maps.DeleteFunc(c.peers, func(_ core.NodeID, p *contact) bool { return now.Sub(max(p.heard, p.pinged)) > contactTime })
		c.kept = len(c.peers)
	}
	p := &contact{}
	c.peers[id] = p
	return p
}

// Heard records a datagram that came directly from a peer.
func (c *Contacts) Heard(now core.Instant, id core.NodeID) { c.peer(now, id).heard = now }

// Last returns when a peer was last heard, if ever.
func (c *Contacts) Last(id core.NodeID) (core.Instant, bool) {
	if p := c.peers[id]; p != nil {
		return p.heard, p.heard != 0
	}
	return 0, false
}

// Pinged records a ping to a peer.
func (c *Contacts) Pinged(now core.Instant, id core.NodeID, nonce uint64) {
	p := c.peer(now, id)
	p.pinged = now
	a := p.attempt(nonce)
	if a == nil {
		if !slices.ContainsFunc(p.attempts[:], func(a attempt) bool { return a.acks > 0 }) {
			p.rtt = 0
		}
		copy(p.attempts[1:], p.attempts[:])
		p.attempts[0] = attempt{nonce: nonce, sent: now}
		a = &p.attempts[0]
	}
	a.pings++
}

// Acked records an ack that came directly from a peer.
func (c *Contacts) Acked(now core.Instant, id core.NodeID, nonce uint64) {
	p := c.peer(now, id)
	a := p.attempt(nonce)
	if a == nil {
		return
	}
	if a.acks++; a.acks == 1 {
		a.first = max(now.Sub(a.sent), time.Nanosecond)
	}
	if a.acks == a.pings {
		p.rtt = a.first
	}
}

// RTT returns the latest round-trip time to a peer. It is negative if there is none, or if
// the latest pings were not answered. watched is false if no ping was sent since the
// given time, and Contacts knows nothing of the link.
func (c *Contacts) RTT(now, since core.Instant, id core.NodeID) (rtt time.Duration, watched bool) {
	p := c.peers[id]
	if p == nil || p.pinged == 0 || p.pinged < since {
		return -1, false
	}
	if p.rtt == 0 || p.unanswered(now) {
		return -1, true
	}
	return p.rtt, true
}

func (p *contact) attempt(nonce uint64) *attempt {
	for i := range p.attempts {
		if a := &p.attempts[i]; a.pings > 0 && a.nonce == nonce {
			return a
		}
	}
	return nil
}

// unanswered reports whether an attempt has failed, and no later one has succeeded.
func (p *contact) unanswered(now core.Instant) bool {
	for _, a := range p.attempts {
		if a.acks > 0 {
			return false
		}
		if a.pings > 0 && now.Sub(a.sent) >= ackTime {
			return true
		}
	}
	return false
}

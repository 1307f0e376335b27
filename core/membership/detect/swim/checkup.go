package swim

import (
	"hb/core"
	"hb/core/membership/detect/relay"
	"hb/core/membership/member"
	"hb/core/wire"
)

// A checkup finds out whether the cause of poor local health has passed.
//
// In Lifeguard only a successful probe improves health, and poor health makes probes rare. A node
// that was cut off for a few seconds would therefore judge slowly for most of a minute. So a node
// in poor health also sends pings that accuse nobody. If several in a row are each answered
// before the next leaves, the node is neither slow nor on a bad link, and its health is restored.
type checkup struct {
	target core.NodeID
	hint   core.NodeID // a member that was heard while none answered, or 0
	nonce  uint64      // of the unanswered ping, or 0
	next   core.Instant
	passed int // answers in a row
}

const (
	// checkupEvery is the time between two pings of a checkup, in periods. On long links it is
	// two round trips.
	checkupEvery = 0.25
	// checkupPings is how many must be answered. A link that loses half of all packets passes one
	// checkup in a thousand.
	checkupPings = 5
)

// nextCheckup returns when the next ping is due. A node whose slack for overload exceeds a period
// sends none, because its peers are likely to be as short of time.
func (s *swim) nextCheckup() core.Instant {
	if s.health == 0 || s.load.Slack() > s.period || s.table.Living() < 2 {
		return core.Never
	}
	return s.checkup.next
}

// checkHealth sends the next ping if it is due. It stays with a member for as long as that answers.
func (s *swim) checkHealth(now core.Instant) {
	if now < s.nextCheckup() {
		return
	}
	c := &s.checkup
	target, _ := s.table.Get(c.target)
	every := max(s.periods(checkupEvery), 2*s.typical.mean)
	interrupted := c.nonce != 0 || now.Sub(c.next) > every
	c.next = now.Add(every)
	if interrupted || !target.Living() {
		c.passed = 0
		others := s.table.Pick(s.rand, 1, func(r member.Row) bool { return r.ID != s.self && r.ID != c.target && r.Living() })
		if len(others) > 0 {
			target = others[0]
		}
		if heard, _ := s.table.Get(c.hint); heard.Living() { // most others may be off
			target = heard
		}
		c.hint = 0
	}
	c.target, c.nonce = target.ID, relay.Nonce(s.rand)
	s.send(target.ID, target.Addr, wire.Packet{Kind: wire.KindPing, Nonce: c.nonce, Target: target.ID})
}

// checkupAcked counts an ack that answers the checkup in time. The last one restores health.
func (s *swim) checkupAcked(now core.Instant, ack *wire.Packet) {
	c := &s.checkup
	if c.nonce == 0 || ack.Nonce != c.nonce || now > c.next {
		return
	}
	c.nonce = 0
	c.passed++
	if c.passed < checkupPings {
		return
	}
	c.passed, s.health = 0, 0
	s.resumePace(now)
}

// resumePace shortens the period and the probes that poor health has stretched, once it is over.
func (s *swim) resumePace(now core.Instant) {
	end := now.Add(s.probeLength())
	s.next = min(s.next, end)
	s.restartProbes(now, end)
}

package membership

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/wire"
)

// dials schedules a TCP dial after each ping to a member whose process may have been killed.
//
// The host of such a member answers a ping with an ICMP error. Linux sends each peer a burst of
// six such errors and then one a second, and gossip to the killed member uses up the burst.
// TCP resets have no rate limit. Without the dial, the sender of the ping would have to wait
// for its timeout.
type dials struct {
	planned []memberTime // when to dial
	refused []memberTime // when the host last refused, within refusalMemory
}

type memberTime struct {
	id core.NodeID
	at core.Instant
}

const (
	// dialAfter is the head start of the ping. An ack within that time cancels the dial, so that a
	// firewall which rejects only connections gets nobody accused.
	dialAfter = 50 * time.Millisecond
	// refusalMemory is for how long one refusal lets this node expect another.
	refusalMemory = time.Second
)

// isOf returns a test for the entries of one member.
func isOf(id core.NodeID) func(memberTime) bool {
	return func(e memberTime) bool { return e.id == id }
}

// noteRefusal records that a member's host has refused this node.
func (d *dials) noteRefusal(now core.Instant, id core.NodeID) {
	d.refused = slices.DeleteFunc(d.refused, func(e memberTime) bool { return e.id == id || now.Sub(e.at) > refusalMemory })
	d.refused = append(d.refused, memberTime{id, now})
}

// expectsRefusal reports whether a member's host has refused this node within refusalMemory, or
// the member is suspect or dead because its host has refused another node.
func (m *Machine) expectsRefusal(now core.Instant, id core.NodeID) bool {
	if i := slices.IndexFunc(m.dials.refused, isOf(id)); i >= 0 && now.Sub(m.dials.refused[i].at) <= refusalMemory {
		return true
	}
	row, _ := m.table.Get(id)
	return row.Why == wire.ReasonRefused
}

// planDial must be called when a member is pinged to find out whether it lives.
func (m *Machine) planDial(now core.Instant, id core.NodeID) {
	if !m.expectsRefusal(now, id) || !m.Uses(detect.Refusal) || slices.ContainsFunc(m.dials.planned, isOf(id)) {
		return
	}
	rtt, _ := m.RTT(id)
	m.dials.planned = append(m.dials.planned, memberTime{id, now.Add(dialAfter + rtt + m.overload.Slack()/4)})
}

// cancelDial must be called when a member has answered.
func (m *Machine) cancelDial(id core.NodeID) {
	m.dials.planned = slices.DeleteFunc(m.dials.planned, isOf(id))
}

// dialDue emits a Dial for each planned dial that is due, and removes it from the plan.
func (m *Machine) dialDue(now core.Instant) {
	m.dials.planned = slices.DeleteFunc(m.dials.planned, func(e memberTime) bool {
		if now >= e.at {
			m.out = append(m.out, Dial{ID: e.id})
		}
		return now >= e.at
	})
}

// next returns when a dial is due.
func (d *dials) next() core.Instant {
	next := core.Never
	for _, e := range d.planned {
		next = core.Earlier(next, e.at)
	}
	return next
}

package membership

import (
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
	"hb/core/wire"
)

// heal brings two halves together again. Nobody probes the dead, so after a
// partition neither half would ever hear of the other. Now and then a random
// dead member is pinged; the ping carries its death, which it refutes if it
// lives, and its ack carries this node's death over there, which this node
// refutes in turn. The rest follows by news and anti-entropy.
type heal struct {
	next core.Instant
	// told is when each correction was last sent.
	told map[correction]core.Instant
}

// A correction identifies a row that is sent directly to one member, for rate limiting.
// The subject of the row is either the receiver or this node.
type correction struct{ to, subject core.NodeID }

const (
	// healPeriods is how many periods pass between two attempts, on average.
	healPeriods = 5
	// keepDead is how long the dead are remembered that no longer belong to the cluster.
	keepDead = 72 * time.Hour
)

func (m *Machine) healTime(now core.Instant) core.Instant {
	mean := healPeriods * m.period
	if m.lastAlive() {
		mean = m.period * 4 / 5 // so that no pause exceeds a period
	}
	return now.Add(mean*3/4 + time.Duration(m.rand.Int64N(int64(mean/2))))
}

// lastAlive reports whether there are other members, and this node calls them all dead. They may
// say the same of it, so it pings them in place of the probes that it no longer sends.
func (m *Machine) lastAlive() bool {
	if m.table.Living() > 1 {
		return false
	}
	anyDead := false
	m.table.Each(func(r member.Row) bool {
		anyDead = r.Status == core.Dead
		return !anyDead
	})
	return anyDead
}

func (m *Machine) tryHealing(now core.Instant) {
	if m.detector == nil || now < m.heal.next || m.without.Has(detect.Healing) {
		return
	}
	m.heal.next = m.healTime(now)
	m.table.Forget(now, keepDead, m.belongs)
	for c, at := range m.heal.told { // no effect depends on the order
		if now.Sub(at) > m.period {
			delete(m.heal.told, c)
		}
	}
	if m.leave != nil {
		return
	}
	dead := m.table.PickGone(m.rand, 1, func(r member.Row) bool { return r.Status == core.Dead })
	if len(dead) > 0 && now.Sub(dead[0].Since) > keepDead { // they must not delay the search for the others
		recent := func(r member.Row) bool { return r.Status == core.Dead && now.Sub(r.Since) <= keepDead }
		dead = append(dead, m.table.PickGone(m.rand, 1, recent)...)
	}
	for _, row := range dead {
		m.send(row.ID, row.Addr, wire.Packet{Kind: wire.KindPing, Nonce: m.nonce(), Target: row.ID})
	}
}

// pingLeader pings the leader after this node may have been cut off. A stream that has stalled
// meanwhile is replaced only when its peer is heard again, and writes wait for that.
func (m *Machine) pingLeader() {
	leader, known := m.table.Get(m.leader)
	if known && leader.ID != m.self && m.detector != nil {
		m.send(leader.ID, leader.Addr, wire.Packet{Kind: wire.KindPing, Nonce: m.nonce(), Target: leader.ID})
	}
}

func (m *Machine) nonce() uint64 {
	for {
		if n := m.rand.Uint64(); n != 0 {
			return n
		}
	}
}

package membership

import (
	"slices"
	"time"

	"hb/core"
)

// A recheck is a planned question to the leader about a member that the log has down after a
// crash, but that still lives in this node's table.
//
// The news of a kill is gossiped for less than a second, and never to the dead. A node that has
// missed it would need several seconds to find out by its own probes. The log reaches every
// member, so it shows the node that it has missed something.
type recheck struct {
	id   core.NodeID
	at   core.Instant
	left int // attempts
}

const (
	// recheckAfter is the wait before each attempt. It gives gossip a head start, so that the
	// members of a large cluster do not all ask the leader.
	recheckAfter = 200 * time.Millisecond
	// recheckAttempts is small because the leader does not answer about a silent member.
	recheckAttempts = 3
)

// planRecheck schedules a recheck of a member that the log has down after a crash. Any later
// entry about the member cancels or replaces it.
func (m *Machine) planRecheck(now core.Instant, e Logged) {
	m.rechecks = slices.DeleteFunc(m.rechecks, func(r recheck) bool { return r.id == e.ID })
	if e.Crashed && m.needsRecheck(e.ID) {
		m.rechecks = append(m.rechecks, recheck{e.ID, m.recheckTime(now), recheckAttempts})
	}
}

func (m *Machine) recheckTime(now core.Instant) core.Instant {
	return now.Add(recheckAfter + m.overload.Slack())
}

func (m *Machine) needsRecheck(id core.NodeID) bool {
	row, known := m.table.Get(id)
	return known && row.Living() && id != m.self && m.detector != nil
}

// recheckDue makes the attempts that are due, and drops the rechecks that are over.
func (m *Machine) recheckDue(now core.Instant) {
	pending := m.rechecks[:0]
	for _, r := range m.rechecks {
		if !m.needsRecheck(r.id) {
			continue
		}
		if now >= r.at {
			m.askLeader(r.id)
			r.at = m.recheckTime(now)
			r.left--
		}
		if r.left > 0 {
			pending = append(pending, r)
		}
	}
	m.rechecks = pending
}

// askLeader asks the leader whether a member was killed, by sending it the member's row. The leader
// corrects only a row that says alive, so a suspect is sent as alive, too.
func (m *Machine) askLeader(id core.NodeID) {
	leader, known := m.table.Get(m.leader)
	if !known || leader.ID == m.self {
		return
	}
	row, _ := m.table.Get(id)
	row.Status, row.Accuser, row.Why = core.Alive, 0, 0
	m.sendRow(leader.ID, leader.Addr, row)
}

// nextRecheck returns when an attempt is due.
func (m *Machine) nextRecheck() core.Instant {
	next := core.Never
	for _, r := range m.rechecks {
		next = core.Earlier(next, r.at)
	}
	return next
}

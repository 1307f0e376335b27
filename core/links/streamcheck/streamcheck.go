// Package streamcheck tells a leader that its streams have stopped while its datagrams still pass.
//
// Heartbeats are datagrams, so a leader without TCP stays in office. But it can renew no lease, and
// must give way before the shortest one ends. The renewals themselves show that streams work. If
// one is overdue and no other frame has come either, the leader probes its voters. If that brings
// no frame, the leader is blocked: its heartbeats take the streams, too, so that the voters elect
// another unless the streams recover.
//
// Any frame of any member ends the doubt. So neither the death of a holder nor the loss of a few
// packets costs the leader its office. Without leases, nothing is sent.
package streamcheck

import (
	"time"

	"hb/core"
)

// A Machine watches the frames that reach a leader. The zero value is ready for use.
type Machine struct {
	heard     core.Instant // when the last frame came
	taskLease core.Instant // when the last lease of a task ends
	probeAt   core.Instant // 0 if no probe is planned
	blockedAt core.Instant // 0 unless a probe is unanswered
}

// A Look is what the node knows at the end of a step.
type Look struct {
	Leading bool
	// LockRenewals is the shortest time between two renewals of a lock of another member, or 0.
	LockRenewals time.Duration
	// Slack is what long links and overload add to each wait.
	Slack time.Duration
}

// Heard records a frame of a member.
func (m *Machine) Heard(now core.Instant) {
	m.heard = now
	m.blockedAt = 0
}

// TaskLeased records that the leader has renewed the lease of a task on another machine.
func (m *Machine) TaskLeased(now core.Instant) { m.taskLease = now.Add(core.Lease) }

// Step reports whether the leader must probe its voters now.
func (m *Machine) Step(now core.Instant, look Look) (probe bool) {
	interval := look.LockRenewals
	if interval == 0 && now < m.taskLease {
		interval = core.LeaseEvery
	}
	m.probeAt = 0
	// A lease lasts more than six intervals. The two waits take two, and leave the rest for the election.
	overdue := m.heard.Add(interval*5/4 + look.Slack)
	switch {
	case !look.Leading:
		m.blockedAt = 0
	case interval == 0 || m.blockedAt != 0:
	case now < overdue:
		m.probeAt = overdue
	default:
		m.blockedAt = now.Add(interval*2/3 + look.Slack)
		return true
	}
	return false
}

// Next returns when Step must be called.
func (m *Machine) Next() core.Instant {
	if m.probeAt == 0 {
		return core.Never
	}
	return m.probeAt
}

// Blocked reports whether no stream seems to reach the leader.
func (m *Machine) Blocked(now core.Instant) bool { return m.blockedAt != 0 && now >= m.blockedAt }

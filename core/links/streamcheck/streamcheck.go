// Package streamcheck tells a leader that its streams have stopped while its datagrams still pass.
//
// Heartbeats are datagrams, so a leader without TCP stays the leader. But it cannot renew leases, and must be
// replaced before the shortest lease expires. Renewals show that streams work. The leader probes its voters if
// no renewal comes in time, or if a renewal is marked as a retry. If no voter answers, the leader is blocked:
// it sends no heartbeats, so that the voters elect another leader unless the streams recover.
//
// A round trip to any member proves that streams work, so neither a dead holder nor one broken link deposes
// the leader. Other frames prove nothing, because streams can fail in one direction. Without leases, no probes
// are sent.
package streamcheck

import (
	"time"

	"hb/core"
)

// answerPatience is how long a holder waits for an answer before its next renewal is a retry.
// It is below the shortest time between two renewals.
const answerPatience = 250 * time.Millisecond

// A Machine watches the renewals of a node, as a leader and as a holder. The zero value is ready
// for use.
type Machine struct {
	answered  core.Instant // when the last round trip ended
	retried   bool         // a retry has come since then
	probed    core.Instant // when the last probe left
	taskLease core.Instant // when the last lease of a task ends
	probeAt   core.Instant // 0 if no probe is planned
	blockedAt core.Instant // 0 unless a probe is unanswered

	asked core.Instant // when this node sent its oldest unanswered renewal, or 0
}

// A Look is what the node knows at the end of a step.
type Look struct {
	Leading bool
	// LockRenewals is the shortest time between two renewals of a lock of another member, or 0.
	LockRenewals time.Duration
	// Slack is what long links and overload add to each wait.
	Slack time.Duration
}

// Ask records that this node sends a renewal, and reports whether it is a retry.
func (m *Machine) Ask(now core.Instant, slack time.Duration) (retry bool) {
	if m.asked == 0 {
		m.asked = now
	}
	return now.Sub(m.asked) >= answerPatience+2*slack
}

// Renewed records that the leader has answered a renewal of this node.
func (m *Machine) Renewed() { m.asked = 0 }

// Asked records another machine's request to renew a lease. A request that is not a retry
// shows that the leader's previous answer arrived.
func (m *Machine) Asked(now core.Instant, retry bool) {
	if retry {
		m.retried = true
		return
	}
	m.Answered(now)
}

// Answered records that a member has answered a frame with a frame.
func (m *Machine) Answered(now core.Instant) {
	m.answered = now
	m.retried = false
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
	if !look.Leading || interval == 0 {
		m.Answered(now)
		m.probeAt = 0
		return false
	}
	// A lease lasts more than six intervals. The two waits take two, and leave the rest for the election.
	silence := interval*5/4 + look.Slack
	m.probeAt = max(m.answered, m.probed).Add(silence)
	if m.retried {
		m.probeAt = m.probed.Add(interval / 2) // the retries of many holders share one probe
	}
	if now < m.probeAt {
		return false
	}
	if m.blockedAt == 0 {
		m.blockedAt = now.Add(interval*2/3 + look.Slack)
	}
	m.probed = now
	m.retried = false
	m.probeAt = now.Add(silence)
	return true
}

// Next returns when Step must be called.
func (m *Machine) Next() core.Instant {
	if m.probeAt == 0 {
		return core.Never
	}
	return m.probeAt
}

// Blocked reports whether all streams of the leader seem to have stopped.
func (m *Machine) Blocked(now core.Instant) bool { return m.blockedAt != 0 && now >= m.blockedAt }

package paths

import (
	"time"

	"hb/core/links/route"
	"hb/core/links/streamcheck"
)

// HeardFrame records that a stream has brought a frame of a member.
func (p *Part) HeardFrame() { p.streams.Heard(p.view.Now()) }

// TaskLeased records that this leader has renewed the lease of a task on another machine.
func (p *Part) TaskLeased() { p.streams.TaskLeased(p.view.Now()) }

// CheckStreams has a leader probe its voters if a renewal is overdue. LockRenewals is as in
// [streamcheck.Look].
func (p *Part) CheckStreams(lockRenewals time.Duration) {
	look := streamcheck.Look{Leading: p.view.Leading(), LockRenewals: lockRenewals, Slack: p.roundTrip + p.view.Overload.Slack()}
	if !p.streams.Step(p.view.Now(), look) {
		return
	}
	for _, id := range p.view.Voters() {
		if id != p.view.ID() {
			p.step(route.Recheck{Peer: id})
		}
	}
}

// StreamsBlocked reports whether no stream seems to reach this leader.
func (p *Part) StreamsBlocked() bool { return p.streams.Blocked(p.view.Now()) }

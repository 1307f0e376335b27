package paths

import (
	"time"

	"hb/core"
	"hb/core/links/route"
	"hb/core/links/streamcheck"
	"hb/core/wire"
)

// AskLease records that this node sends the renewal of a lock, and reports whether it is a retry.
func (p *Part) AskLease(leader core.NodeID) (retry bool) {
	p.routes.Hurry(leader)
	retry = p.streams.Ask(p.view.Now(), p.streamSlack())
	if retry {
		p.doubtRelay(leader)
	}
	return retry
}

// doubtRelay searches for a new path to a peer if the present one has a relay. The kernel reports no
// stall beyond the relay, and the periodic probes would take longer than a lease.
func (p *Part) doubtRelay(peer core.NodeID) {
	if relay := p.Via(peer); relay != 0 {
		p.Silent(relay)
	}
}

// LeaseGiven records the leader's answer to a renewal.
func (p *Part) LeaseGiven() { p.streams.Renewed() }

func (p *Part) streamSlack() time.Duration { return p.roundTrip + p.view.Overload.Slack() }

// LeaseAsked records the renewal of another machine at this leader.
func (p *Part) LeaseAsked(from core.NodeID, ask *wire.LeaseAsk) {
	if len(ask.Locks) > 0 {
		p.routes.Hurry(from)
	}
	if ask.Retry {
		p.doubtRelay(from)
	}
	p.streams.Asked(p.view.Now(), ask.Retry)
	if len(ask.Fences) > 0 {
		p.streams.TaskLeased(p.view.Now())
	}
}

// StreamAnswered records that a member has answered a frame with a frame.
func (p *Part) StreamAnswered() { p.streams.Answered(p.view.Now()) }

// CheckStreams has a leader probe its voters if a renewal is overdue. LockRenewals is as in
// [streamcheck.Look].
func (p *Part) CheckStreams(lockRenewals time.Duration) {
	look := streamcheck.Look{Leading: p.view.Leading(), LockRenewals: lockRenewals, Slack: p.streamSlack()}
	if !p.streams.Step(p.view.Now(), look) {
		return
	}
	voters := p.view.Voters()
	if len(voters) == 1 {
		p.StreamAnswered() // nobody could take over
	}
	for _, id := range voters {
		if id != p.view.ID() {
			p.step(route.Recheck{Peer: id})
		}
	}
}

// StreamsBlocked reports whether all streams of this leader seem to have stopped.
func (p *Part) StreamsBlocked() bool { return p.streams.Blocked(p.view.Now()) }

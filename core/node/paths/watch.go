package paths

import (
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
)

const (
	// keepAliveInterval is how often a watch stream is used. The driver's pool drops a
	// stream that has been idle for two minutes.
	keepAliveInterval = 100 * time.Second
	// maxSettlePeriods is for how many periods of the failure detector a member table that
	// keeps changing may delay an update of the watch streams.
	maxSettlePeriods = 5
)

// An overloaded node defers an update of its watch streams by deferSlacks times its slack,
// and by at most maxDeferral. The streams only speed up detection, and their handshakes
// would take the processor from members that are still joining.
const (
	deferSlacks = 10
	maxDeferral = time.Minute
)

// watches holds the idle streams to the three members that precede this node on the ring
// of IDs. However a process dies, its host closes its streams, so its watchers notice
// within a millisecond, dial again, are refused, and report that. Otherwise the next ping
// would be the first to notice, half a period later on average.
//
// A closed stream alone raises no suspicion (see Refused in package swim): a host that
// falls silent closes none, and a peer that closes one for another reason still answers
// pings.
type watches struct {
	peers         map[core.NodeID]*watchedPeer
	due           core.Instant // when to choose the peers again and send keep-alives
	deadline      core.Instant // the latest time to which table changes may move due, or 0
	deferredSince core.Instant // the start of the current deferral for overload, or 0
}

// A watchedPeer is the state of one watch stream.
type watchedPeer struct {
	used     core.Instant // when a frame was last sent on it
	reopened core.Instant // when it was last reopened after it had ended
}

// deferred reports whether an update that is due must wait because of overload.
func (w *watches) deferred(now core.Instant, slack time.Duration) bool {
	if w.deferredSince == 0 {
		w.deferredSince = now
	}
	if now.Sub(w.deferredSince) < min(deferSlacks*slack, maxDeferral) {
		return true
	}
	w.deferredSince = 0
	return false
}

// AdvanceWatches chooses the watched peers and keeps their streams open, if that is due.
func (p *Part) AdvanceWatches() {
	w, now := &p.watches, p.view.Now()
	if now < p.nextWatches() {
		return
	}
	if w.deferred(now, p.view.Overload.Slack()) {
		w.due = now.Add(p.view.Self().Period)
		return
	}
	w.due, w.deadline = now.Add(keepAliveInterval), 0
	peers := map[core.NodeID]*watchedPeer{}
	for _, id := range p.view.Table().Behind(member.Wards) {
		peer := w.peers[id]
		if peer == nil {
			peer = &watchedPeer{}
		}
		peers[id] = peer
		if peer.used == 0 || now.Sub(peer.used) >= keepAliveInterval {
			peer.used = now
			p.OpenStream(id)
		}
	}
	w.peers = peers
}

// nextWatches returns when AdvanceWatches must be called. There are no watch streams under
// a failure detector that ignores refusals. A new member opens none until it has read the
// log, because many new members may be waiting for the log at the same peer.
func (p *Part) nextWatches() core.Instant {
	if !p.view.Self().Joined || p.host.AwaitsLog() || !p.view.Members().Uses(detect.Refusal) {
		return core.Never
	}
	return p.watches.due
}

// scheduleWatches schedules an update for when the member table has been unchanged for a
// period. If many members join at once, each would otherwise open streams to the first
// peers that it learns of and replace them soon after, which costs more than the rest of
// joining.
func (p *Part) scheduleWatches() {
	w, now, period := &p.watches, p.view.Now(), p.view.Self().Period
	if w.deadline == 0 {
		w.deadline = now.Add(maxSettlePeriods * period)
	}
	w.due = core.Earlier(w.deadline, now.Add(period))
}

// StreamRefused reopens a watch stream that has ended, at most once a period. If the peer's
// process is gone, its host refuses the dial. That is a second sign of the death, and
// comes even from hosts that do not refuse datagrams.
func (p *Part) StreamRefused(id core.NodeID) {
	peer, now := p.watches.peers[id], p.view.Now()
	if peer != nil && (peer.reopened == 0 || now.Sub(peer.reopened) >= p.view.Self().Period) {
		peer.reopened, peer.used = now, now
		p.OpenStream(id)
	}
}

package paths

import (
	"time"

	"hb/core"
	"hb/core/membership/detect"
	"hb/core/membership/member"
)

// wards are the members whose processes this node watches: the three before it on
// the ring of IDs, to each of which it keeps a stream that carries nothing. When a
// process dies, however it dies, its host ends its streams; so its observers hear
// of it within a millisecond, ask its host, are refused, and say so. Without that
// the next ping would be the first to find out, half a period later on average.
//
// An end of a stream alone accuses nobody (core/membership/detect/swim, Refused): a host that
// falls silent ends none, and whoever closes a stream for reasons of its own still
// answers pings.
type wards struct {
	kept map[core.NodeID]*ward
	// look is when to find out anew who they are, because of a change of the table, or to
	// use their streams again; patience is how long a table that goes on changing may put
	// that off.
	look, patience core.Instant
	deferredUntil  core.Instant // the end of the current deferral; 0: none
}

// ward is one of them.
type ward struct {
	spoken core.Instant // when the stream was last used, so that it stays open
	redial core.Instant // when it was last opened again because it had ended
}

// wardEvery is how often a stream is used. Pools forget one that was not for two
// minutes.
const wardEvery = 100 * time.Second

// wardPeriods is for how many periods a table that goes on changing may put off that
// the streams follow it.
const wardPeriods = 5

// In a cluster of more than manyMembers, a node that comes to its streams more than
// overloadedAfter late defers them, for at most maxDeferral. They only speed up detection,
// and their handshakes would take the processor from members that are still joining.
const (
	manyMembers     = 32
	overloadedAfter = 20 * time.Millisecond
	maxDeferral     = time.Minute
)

// deferred reports whether the streams, which are due, must wait because of overload.
func (w *wards) deferred(now core.Instant, members int) bool {
	if w.deferredUntil == 0 {
		w.deferredUntil = now.Add(maxDeferral)
	}
	if members > manyMembers && now.Sub(w.look) > overloadedAfter && now < w.deferredUntil {
		return true
	}
	w.deferredUntil = 0
	return false
}

// AdvanceWatches keeps the streams open. It waits until the table has not changed for a
// period: of many who come at once, each would open streams to those it happens to know
// first, and soon after to others, which costs more than all else that they do.
func (n *Part) AdvanceWatches() {
	if n.view.Now() < n.nextWards() {
		return
	}
	if n.wards.deferred(n.view.Now(), n.view.Table().Living()) {
		n.wards.look = n.view.Now().Add(n.view.Self().Period)
		return
	}
	n.wards.look, n.wards.patience = n.view.Now().Add(wardEvery), 0
	kept := map[core.NodeID]*ward{}
	for _, id := range n.view.Table().Behind(member.Wards) {
		w := n.wards.kept[id]
		if w == nil {
			w = &ward{}
		}
		kept[id] = w
		if w.spoken == 0 || n.view.Now().Sub(w.spoken) >= wardEvery {
			n.watch(id, w)
		}
	}
	n.wards.kept = kept
}

// nextWards is when keepWards has something to do: never under detectors that make
// nothing of a refusal, and not before a newcomer has read the log, for which many may
// wait at the same member.
func (n *Part) nextWards() core.Instant {
	if !n.view.Self().Joined || n.host.AwaitsLog() || !n.view.Members().Uses(detect.Refusal) {
		return core.Never
	}
	return n.wards.look
}

// wardsChanged has them found out anew once the table is quiet.
func (n *Part) wardsChanged() {
	if n.wards.patience == 0 {
		n.wards.patience = n.view.Now().Add(wardPeriods * n.view.Self().Period)
	}
	n.wards.look = core.Earlier(n.wards.patience, n.view.Now().Add(n.view.Self().Period))
}

func (n *Part) watch(id core.NodeID, w *ward) {
	w.spoken = n.view.Now()
	n.OpenStream(id)
}

// StreamRefused opens a stream again that ended. If nobody listens there any more, that
// is refused, too: a second sign, also where datagrams are not answered so.
func (n *Part) StreamRefused(id core.NodeID) {
	if w := n.wards.kept[id]; w != nil && (w.redial == 0 || n.view.Now().Sub(w.redial) >= n.view.Self().Period) {
		w.redial = n.view.Now()
		n.watch(id, w)
	}
}

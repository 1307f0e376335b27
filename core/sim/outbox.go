package sim

import (
	"slices"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/netutil/backlog"
)

// An outbox has the frames that wait at their sender. Like the real transport, it drops a copy of one
// that still waits, and tells the node while it is slow.
type outbox struct {
	frames    []parcel
	tracker   backlog.Tracker
	arrived   uint64 // how many frames have left
	asideFree moment // when the side stream has passed its last frame
}

func parcelOf(e node.SendFrame, whom core.NodeID) parcel {
	p := parcel{whom: whom, data: e.Data, urgent: e.Urgent, yields: e.Yields, withdraws: e.Withdraws}
	if !e.Bulk { // its ID is for the side stream
		p.id = e.ID
	}
	return p
}

// pop removes the first frame, which has arrived, and the withdrawn ones behind it.
func (o *outbox) pop() parcel {
	first := o.frames[0]
	o.frames = o.frames[1:]
	o.arrived++
	for len(o.frames) > 0 && o.tracker.IsWithdrawn(o.frames[0].id) {
		o.frames = o.frames[1:]
	}
	return first
}

func (o *outbox) sample() backlog.Sample {
	s := backlog.Sample{Acknowledged: o.arrived}
	for _, p := range o.frames {
		s.Waiting += len(p.data)
	}
	return s
}

// enqueue adds a frame to an outbox, and reports false if it drops the frame instead.
func (n *network) enqueue(from, to *host, o *outbox, next parcel) bool {
	o.tracker.Withdraw(next.withdraws)
	if next.urgent && !to.isWorker() && o.sample().Waiting > backlog.Overtaken {
		n.overtake(from, to, o, next)
	}
	waits, slow := o.tracker.Offer(time.Time{}.Add(n.w.now), next.id, len(next.data), o.sample)
	switch {
	case !slow || from.isWorker():
	case to.isWorker():
		from.later(0, node.Backlogged{Worker: to.workerID()})
	default:
		from.later(0, node.Backlogged{To: to.addr})
	}
	if waits {
		return false
	}
	o.tracker.Add(len(next.data))
	at := len(o.frames)
	// An urgent frame to a worker goes ahead of all that are not under way yet.
	for next.urgent && to.isWorker() && at > 1 && !o.frames[at-1].urgent {
		at--
	}
	o.frames = slices.Insert(o.frames, at, next)
	return true
}

// overtake sends a copy of an urgent frame on a side stream. It waits there only for the link, and for
// the retransmissions of that stream.
func (n *network) overtake(from, to *host, o *outbox, p parcel) {
	leaves := max(n.w.now, o.asideFree)
	for pause := resend; leaves-n.w.now < stallLimit && n.loses(from, to); pause *= 2 {
		leaves += pause
	}
	if !n.calls(from, to) || leaves-n.w.now >= stallLimit {
		return
	}
	o.asideFree = leaves
	delay := leaves - n.w.now + n.delay() + n.links[from.i][to.i].Delay + n.thin.enqueue(from, to, len(p.data))
	n.deliverLate(from, to, to.life, []node.Frame{{From: ephemeral(from), Peer: from.identity(), Data: p.data}}, delay)
}

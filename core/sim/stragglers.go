package sim

import (
	"time"

	"hb/core/node"
)

// With Network.Stragglers, frames arrive in all the late and disordered ways of the real transport:
//
//   - A frame that was not yet written when its connection broke takes the next one, and so can reach
//     the next instance of its receiver.
//   - The kernel goes on sending what was written to a connection that its process has given up, or drops it.
//   - A bulk frame takes a side stream, and the copy of an urgent one takes another.

// orphanLimit is how long the kernel tries to deliver the rest of a closed connection.
const orphanLimit = 30 * time.Second

// sendAside may send a frame on a side stream. It reports whether the frame must skip the main stream.
func (n *network) sendAside(from, to *host, e node.SendFrame) (sent bool) {
	if !n.is.Stragglers || to == nil || from.isWorker() || e.Via.IsValid() || !n.connects(from, to) {
		return false
	}
	// The real transport also copies an urgent frame now and then without a backlog (outbox.go).
	if !e.Bulk && !(e.Urgent && n.chance(0.05)) {
		return false
	}
	delay := time.Duration(n.luck.Int64N(int64(time.Second >> n.luck.IntN(14))))
	if e.Bulk {
		delay += time.Duration(n.luck.Int64N(int64(n.is.BulkQueue) + 1))
	}
	frames := []node.Frame{{From: ephemeral(from), Peer: from.identity(), Data: e.Data}}
	// The frame waits in the sender's queue, and takes the connection that exists by then.
	from.ifAlive(delay, func() { n.deliverLate(from, to, to.life, frames, n.links[from.i][to.i].Delay) })
	return e.Bulk
}

// salvage lets some frames of a broken stream arrive after all.
func (n *network) salvage(s *stream) {
	if !n.is.Stragglers || s == nil || !s.made || s.from.isWorker() {
		return
	}
	written := n.luck.IntN(len(s.there.frames) + 1)
	delivered := oneOf(n.luck, []int{0, written}) // a reset discards what the kernel has
	var orphans []node.Frame
	for _, p := range s.there.frames[:delivered] {
		orphans = append(orphans, node.Frame{From: ephemeral(s.from), Peer: s.ids[0], Data: p.data})
	}
	if len(orphans) > 0 {
		n.deliverLate(s.from, s.to, s.life[1], orphans, resend)
	}
	s.from.ifAlive(resend, func() {
		for _, p := range s.there.frames[written:] {
			n.frame(s.from, node.SendFrame{To: s.to.addr, Data: p.data}, p.whom)
		}
	})
}

// deliverLate delivers frames to one life of a node after a delay, and backs off while the link is cut.
func (n *network) deliverLate(from, to *host, life int, frames []node.Frame, delay time.Duration) {
	boots := from.children.boots
	n.w.after(delay, func() {
		switch {
		case !from.powered || from.children.boots != boots:
		case n.connects(from, to):
			for _, f := range frames {
				to.deliver(life, f)
			}
		case 4*delay < orphanLimit:
			n.deliverLate(from, to, life, frames, max(resend, 2*delay))
		}
	})
}

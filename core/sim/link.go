package sim

import (
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/node"
)

// Link is what is wrong with one direction between two hosts. The zero value is nothing.
type Link struct {
	// NoUDP and NoTCP drop every packet of that protocol; both together are a cut.
	NoUDP, NoTCP bool
	// Small drops every packet longer than smallPacket, as an MTU black hole does.
	Small bool
	// Loss is the probability that a packet is dropped.
	Loss float64
	// Delay is added to the time that each packet takes.
	Delay time.Duration
}

// smallPacket is the longest payload that passes a Small link.
const smallPacket = 500

// SetLink sets the faults of one direction until it is set again.
func (w *World) SetLink(from, to int, l Link) {
	w.trace.note(w.hosts[from], "its link to %s is %+v", w.hosts[to].name, l)
	w.network.links[from][to] = l
}

// roundTrip returns what the links between two hosts add to a round trip.
func (n *network) roundTrip(a, b *host) time.Duration {
	return n.links[a.i][b.i].Delay + n.links[b.i][a.i].Delay
}

// connects reports whether small TCP packets pass on a connection from one host to another.
func (n *network) connects(from, to *host) bool {
	return to.powered && n.walls[to.i] == 0 && n.passes(from, to) && n.passes(to, from) &&
		!n.links[from.i][to.i].NoTCP && !n.links[to.i][from.i].NoTCP
}

// calls reports whether one host can hold a call to another, dialled by either.
func (n *network) calls(from, to *host) bool {
	there := n.links[from.i][to.i]
	if there.Small || n.links[to.i][from.i].Small || n.silent[from.i] || n.silent[to.i] {
		return false
	}
	return n.connects(from, to) || to.powered && !there.NoUDP && n.connects(to, from)
}

// tunnel is a stream through a relay, as stream.Relay makes it. It goes one way.
type tunnel struct {
	hosts  [3]*host // sender, relay, receiver
	lives  [3]int
	sender core.NodeID
	outbox
	moving  bool
	made    bool
	stalled moment // since when nothing passes; never: it does
	// isFirstLegStalled reports that the stall is one which the sender's kernel sees.
	isFirstLegStalled bool
	// room is how many more bytes fit into the last segment, which arrived at passed.
	room   int
	passed moment
}

// relaySilence is after how long a silence a relay takes a sender's bytes for the end of an outage.
const relaySilence = time.Second

// segmentSize is the payload of hb's TCP segments.
const segmentSize = 1200

func (t *tunnel) key() [3]int { return [3]int{t.hosts[0].i, t.hosts[1].i, t.hosts[2].i} }

// relay sends a frame through the relay that it names.
func (n *network) relay(from *host, e node.SendFrame) {
	via, to := n.w.hostAt(e.Via), n.w.hostAt(e.To)
	if via == nil || to == nil || via == to || via == from {
		from.later(time.Millisecond, node.StreamLost{To: e.To, Via: e.Via})
		return
	}
	oneWay := n.delay() + n.delay() + n.links[from.i][via.i].Delay + n.links[via.i][to.i].Delay
	t := n.tunnels[[3]int{from.i, via.i, to.i}]
	if t == nil {
		t = &tunnel{hosts: [3]*host{from, via, to}, lives: [3]int{from.life, via.life, to.life}, sender: from.identity(), stalled: never}
		n.tunnels[t.key()] = t
		oneWay += 4 * (n.roundTrip(from, via) + n.roundTrip(via, to)) // TCP, TLS, CONNECT, and TLS inside
	}
	next := parcel{data: e.Data, id: e.ID, withdraws: e.Withdraws, due: n.w.now + oneWay}
	if n.enqueue(from, to, &t.outbox, next) && !t.moving {
		t.moving = true
		n.w.after(oneWay, func() { n.forward(t) })
	}
}

// forward delivers the first frame of a tunnel, or sees to what happens instead.
func (n *network) forward(t *tunnel) {
	if n.tunnels[t.key()] != t {
		return
	}
	from, via, to := t.hosts[0], t.hosts[1], t.hosts[2]
	// Segments are lost, not frames: a backlog of small ones shares them.
	shares := t.passed == n.w.now && len(t.frames[0].data) <= t.room
	first := n.calls(from, via) && (shares || !n.loses(from, via))
	if !first || via.paused || via.up() && (!n.calls(via, to) || !shares && n.loses(via, to)) {
		n.stall(t, !first)
		return
	}
	for i, h := range t.hosts {
		if !h.up() || h.life != t.lives[i] || h.barred[t.sender] || h.barred[to.identity()] {
			n.closeTunnel(t)
			return
		}
	}
	if !t.made || n.w.now-t.passed >= relaySilence {
		n.redialRelayed(via, from)
	}
	next := t.pop()
	t.made = true
	t.stalled = never
	if !shares {
		t.room, t.passed = segmentSize, n.w.now
	}
	t.room -= len(next.data)
	if t.moving = len(t.frames) > 0; t.moving {
		n.w.after(t.frames[0].due-n.w.now, func() { n.forward(t) })
	}
	to.deliver(t.lives[2], node.Frame{From: ephemeral(via), Peer: t.sender, Data: next.data})
}

// stall tries again later, or gives a tunnel up. The sender's kernel sees only the first leg.
func (n *network) stall(t *tunnel, firstLeg bool) {
	t.stalled = min(t.stalled, n.w.now)
	t.isFirstLegStalled = firstLeg
	lasted, limit := n.w.now-t.stalled, stallLimit
	if !t.made {
		limit = dialLimit
	}
	if lasted >= limit {
		n.closeTunnel(t)
		return
	}
	if t.made && firstLeg && lasted >= stallAfter {
		t.hosts[0].deliver(t.lives[0], node.Stalled{To: t.hosts[2].addr, Via: t.hosts[1].addr})
	}
	n.w.after(backOff(resend, lasted, limit), func() { n.forward(t) })
}

// redialTunnels ends the tunnels whose leg from one host to another waits for a retransmission.
func (n *network) redialTunnels(from, to *host) {
	for _, target := range n.w.hosts {
		if t := n.tunnels[[3]int{from.i, to.i, target.i}]; t != nil && t.isFirstLegStalled {
			n.endIfBackingOff(t, from, to)
		}
	}
	n.redialRelayed(from, to)
}

// redialRelayed ends the tunnels whose leg from a relay to their target waits for a retransmission.
func (n *network) redialRelayed(via, target *host) {
	for _, sender := range n.w.hosts {
		if t := n.tunnels[[3]int{sender.i, via.i, target.i}]; t != nil && !t.isFirstLegStalled {
			n.endIfBackingOff(t, via, target)
		}
	}
}

func (n *network) endIfBackingOff(t *tunnel, from, to *host) {
	if t.made && t.stalled != never && n.w.now-t.stalled >= 2*(resend+n.roundTrip(from, to)) {
		n.closeTunnel(t)
	}
}

// closeTunnel ends a tunnel with what is under way in it, and tells its sender.
func (n *network) closeTunnel(t *tunnel) {
	delete(n.tunnels, t.key())
	lost := node.StreamLost{To: t.hosts[2].addr, Via: t.hosts[1].addr}
	n.w.after(n.delay(), func() { t.hosts[0].deliver(t.lives[0], lost) })
}

// resetTunnels ends the tunnels of a process that has ended, if its host can still say so.
func (n *network) resetTunnels(h *host) {
	for _, key := range slices.SortedFunc(maps.Keys(n.tunnels), func(a, b [3]int) int { return slices.Compare(a[:], b[:]) }) {
		if key[0] == h.i || h.powered && slices.Contains(key[:], h.i) {
			n.closeTunnel(n.tunnels[key])
		}
	}
}

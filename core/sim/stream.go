package sim

import (
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/netutil/backlog"
)

const (
	// resend is Linux's least retransmission timeout, and resendSYN that of a dial.
	resend    = 200 * time.Millisecond
	resendSYN = time.Second
	// dialLimit is how long a dial may take, handshakeLimit how long TLS may, and stallLimit how
	// long a stream may go without an acknowledgement.
	dialLimit      = 2 * time.Second
	handshakeLimit = 5 * time.Second
	stallLimit     = 10 * time.Second
	// callAfter is how long a dial may take before the member is called, lastRedial the longest
	// time between two dials while its own stream serves.
	callAfter  = 300 * time.Millisecond
	lastRedial = 10 * time.Second
	// stallAfter is how long a stream stalls before the node is told, on a local network.
	stallAfter = 800 * time.Millisecond
	// idleLimit closes a stream that nobody uses, without a word to anybody.
	idleLimit = 2 * time.Minute
)

// stream is the connection from one host to another, as TCP makes it: frames in
// order, stalled while the way is cut, broken when that lasts or a process ends.
type stream struct {
	from, to    *host
	life        [2]int         // of the two processes it connects
	ids         [2]core.NodeID // as their certificates say
	there, back lane
	aside       lane   // the side stream for frames that yield; here it breaks with the main one
	accepted    bool   // the host has answered the dial
	redialled   bool   // the dial replaces one that was not answered
	made        bool   // something has arrived
	used        moment // when the last frame was sent there
	spoken      moment // when one has arrived there
	stalled     moment // since when nothing passes; never: it does

	via     *host // the member through which a worker tunnels, or nil
	viaLife int
}

// lane is one direction of a stream. Back go answers, and what is for a host that cannot be dialled.
type lane struct {
	outbox
	moving bool   // the first frame is under way
	stuck  moment // since when it does not get through; 0: it does
}

// parcel is a frame, and for whom it is; 0: for whoever is there.
type parcel struct {
	whom      core.NodeID
	data      []byte
	id        uint64 // as in node.SendFrame
	urgent    bool
	yields    bool
	withdraws uint64
	due       moment // when it can arrive at the earliest, on a long link
	passed    int    // how much of data has passed a thin link
}

// frame sends one frame, as stream.Pool does: an answer on the stream of its question, if there is
// none to its address, and everything else on one to its address, or on the member's own if that
// cannot be made. A connection is made at the first, and lasts until it breaks, or until nobody has
// used it for long.
func (n *network) frame(from *host, e node.SendFrame, whom core.NodeID) {
	to := n.w.hostAt(e.To)
	next := parcelOf(e, whom)
	if n.sendAside(from, to, e) {
		return
	}
	if e.Via.IsValid() {
		n.relay(from, e)
		return
	}
	if s := n.streamTo(from, to); s == nil || !s.made {
		if asked := n.backTo(n.w.hostAt(e.On), from, whom); asked != nil && ephemeral(asked.from) == e.On {
			n.put(asked, &asked.back, next)
			return
		}
	}
	if to == nil {
		n.strayed[e.To]++
	}
	if to == nil || n.silent[from.i] || n.silent[to.i] {
		n.undialled(from, e.To, []parcel{next}, to == nil)
		return
	}
	behind, is := n.behind[[2]int{from.i, to.i}]
	diverted := is && len(n.divert(from, []parcel{next}, behind.since)) == 0
	if diverted && n.w.now < behind.again {
		return
	}
	s := n.streamTo(from, to)
	if s == nil {
		if s = n.dial(from, to, e.Stranger); s == nil {
			return
		}
	}
	if s.stalled != never && n.w.now-s.stalled >= detourAfter {
		s = n.detour(s)
	}
	if s.used = n.w.now; !diverted {
		s.aside.tracker.Withdraw(next.withdraws)
		n.put(s, s.laneFor(next), next)
	}
}

// laneFor returns the lane on which the dialler sends a frame, as Pool.QueueYielding chooses it.
func (s *stream) laneFor(p parcel) *lane {
	if !p.yields || s.there.tracker.Has(p.id) {
		return &s.there
	}
	waiting := s.there.sample().Waiting + s.aside.sample().Waiting
	if waiting+len(p.data) <= backlog.Overtaken && !s.aside.tracker.Has(p.id) {
		return &s.there
	}
	return &s.aside
}

// dial begins to make a stream; nil: one of the two knows something against the other.
func (n *network) dial(from, to *host, stranger bool) *stream {
	s := &stream{from: from, to: to, life: [2]int{from.life, to.life}, ids: [2]core.NodeID{from.identity(), to.identity()}, stalled: never}
	if !s.lets(stranger) {
		return nil
	}
	n.streams[[2]int{from.i, to.i}] = s
	s.there.moving = true
	n.w.after(n.delay()+2*n.roundTrip(from, to)+n.links[from.i][to.i].Delay, func() { n.arrive(s, &s.there) })
	n.w.after(callAfter, func() {
		if n.streams[[2]int{from.i, to.i}] == s && !s.made && (n.roundTrip(from, to) == 0 || n.roundTrip(from, to) > callAfter || !n.connects(from, to)) {
			n.isBehind(s, 0)
			n.call(from, to.addr, s.there.frames)
			n.detour(s)
		}
	})
	return s
}

// redial replaces a stream or a dial that waits for a retransmission, as stream.Pool does. The
// frames in a stream are lost, and those that wait for a dial are not.
func (n *network) redial(from *host, addr netip.AddrPort) {
	to := n.w.hostAt(addr)
	if to == nil {
		return
	}
	n.redialTunnels(from, to)
	pair := [2]int{from.i, to.i}
	if b, is := n.behind[pair]; is {
		n.behind[pair] = behind{since: b.since}
	}
	switch s := n.streamTo(from, to); {
	case s == nil || s.stalled == never && s.there.stuck == 0:
	case s.made:
		since := s.stalled
		if since == never { // the peer's frames have arrived, but this side still backs off
			since = s.there.stuck
		}
		if n.w.now-since >= 2*(resend+n.roundTrip(from, to)) {
			n.lose(s, 0, false)
		}
	case !s.redialled:
		if fresh := n.dial(from, to, false); fresh != nil {
			fresh.there.frames, fresh.used, fresh.redialled = s.there.frames, s.used, true
		}
	}
}

// isBehind takes note that a host cannot be dialled soon, and when that is tried again.
func (n *network) isBehind(s *stream, redial time.Duration) {
	pair := [2]int{s.from.i, s.to.i}
	b, is := n.behind[pair]
	if !is {
		b.since = n.w.now
	}
	b.again = n.w.now + redial
	n.behind[pair] = b
}

// call tells a host that some frames wait for a member that it cannot dial soon.
func (n *network) call(from *host, to netip.AddrPort, waiting []parcel) {
	if slices.ContainsFunc(waiting, func(p parcel) bool { return p.whom != 0 }) {
		from.later(0, node.Undialled{To: to})
	}
}

// undialled ends a dial, with what waited for it.
func (n *network) undialled(from *host, to netip.AddrPort, unsent []parcel, refused bool) {
	n.call(from, to, unsent)
	if len(unsent) > 0 || refused {
		from.later(time.Millisecond, node.StreamLost{To: to, Refused: refused})
	}
}

// streamTo is the stream that one host has dialled to another; nil: there is none.
func (n *network) streamTo(from, to *host) *stream {
	if from == nil || to == nil {
		return nil
	}
	if s := n.streams[[2]int{from.i, to.i}]; s != nil && !s.forgotten(n.w.now) {
		return s
	}
	return nil
}

// backTo is a stream that a host has dialled, on which another can speak to the member with an ID, or,
// with none, to whoever is there; nil: there is none.
func (n *network) backTo(dialled, from *host, whom core.NodeID) *stream {
	if s := n.streamTo(dialled, from); s != nil && s.made && s.life[1] == from.life && (whom == 0 || s.ids[0] == whom) {
		return s
	}
	return nil
}

// divert sends each frame on the stream of its own on which the member for whom it is has spoken last,
// and gives those whose member has not spoken since some time.
func (n *network) divert(from *host, frames []parcel, since moment) (unsent []parcel) {
	for _, next := range frames {
		var own *stream
		for _, h := range n.w.hosts {
			if s := n.backTo(h, from, next.whom); s != nil && s.spoken > since && (own == nil || s.spoken > own.spoken) {
				own = s
			}
		}
		if own == nil || next.whom == 0 {
			unsent = append(unsent, next)
			continue
		}
		n.put(own, &own.back, next)
	}
	return unsent
}

// put sends a frame in one direction of a stream.
func (n *network) put(s *stream, l *lane, next parcel) {
	from, to := s.ends(l)
	next.due = n.w.now + n.links[from.i][to.i].Delay
	if n.enqueue(from, to, &l.outbox, next) {
		n.start(s, l)
	}
}

// start sends the first frame of a lane on its way, unless that is done. The side stream waits for the main one to be made.
func (n *network) start(s *stream, l *lane) {
	if l.moving || len(l.frames) == 0 || l == &s.aside && !s.made {
		return
	}
	from, to := s.ends(l)
	l.moving = true
	n.w.after(n.delay()+n.links[from.i][to.i].Delay+n.thin.frameDelay(s, l), func() { n.arrive(s, l) })
}

// ends returns the sender and the receiver of one of the stream's lanes.
func (s *stream) ends(l *lane) (from, to *host) {
	if l == &s.back {
		return s.to, s.from
	}
	return s.from, s.to
}

// forgotten says that a stream has been closed because nobody used it.
func (s *stream) forgotten(now moment) bool { return !s.there.moving && now-s.used > idleLimit }

// arrive is the moment at which the first frame of one direction reaches its host.
func (n *network) arrive(s *stream, l *lane) {
	if n.streams[[2]int{s.from.i, s.to.i}] != s {
		return // broken meanwhile
	}
	if !n.moves(s, l) {
		return
	}
	if l.moving = len(l.frames) > 0; !l.moving {
		return
	}
	if n.thin.hasMoreOf(s, l) {
		n.w.after(n.thin.frameDelay(s, l), func() { n.arrive(s, l) })
		return
	}
	next := l.pop()
	from, to := s.ends(l)
	n.thin.noteDelay(from, to, span{next.due, n.w.now})
	if l.moving = len(l.frames) > 0; l.moving {
		// The rest follows closely; what was sent together arrives together.
		gap := time.Duration(n.luck.Int64N(int64(20*time.Microsecond))) + n.thin.frameDelay(s, l)
		n.w.after(max(gap, l.frames[0].due-n.w.now), func() { n.arrive(s, l) })
	}
	if l != &s.back {
		s.spoken = n.w.now
		n.answered(s)
		if f := (node.Frame{From: ephemeral(s.from), Peer: s.ids[0], Data: next.data}); s.from.isWorker() {
			s.to.deliver(s.life[1], node.WorkerFrame(f))
		} else {
			s.to.deliver(s.life[1], f)
		}
	} else {
		s.from.deliver(s.life[0], node.Frame{From: s.to.addr, Peer: s.ids[1], Data: next.data})
	}
}

// moves says whether the first frame arrives now; else it has seen to what
// happens instead.
func (n *network) moves(s *stream, l *lane) bool {
	lost := n.loses(s.from, s.to)
	if !s.accepted && s.to.up() && s.to.identity() == s.ids[1] {
		s.life[1] = s.to.life // a repeated SYN reaches the process that listens by then
	}
	if !s.accepted && !lost && n.carries(s) && s.to.up() && s.to.life == s.life[1] {
		s.accepted = true
		s.from.later(0, node.Dialled{To: s.to.addr})
	}
	switch {
	case !lost && n.carries(s) && !n.tooLarge(s, l):
		if s.to.up() && s.to.life == s.life[1] {
			if !s.made {
				n.w.cpu.charge(s.from, costHandshake)
				n.w.cpu.charge(s.to, costHandshake)
			}
			s.made, s.stalled, l.stuck = true, never, 0
			delete(n.behind, [2]int{s.from.i, s.to.i})
			n.start(s, &s.aside)
			return true
		}
		n.lose(s, n.delay(), true) // reset: no such process
		return false
	case s.stalled == never:
		s.stalled = n.w.now
	case n.w.now-s.stalled >= s.patience():
		n.lose(s, 0, false)
		return false
	}
	rtt := n.roundTrip(s.from, s.to)
	switch l.stuck = or(l.stuck, n.w.now); {
	case !s.made || n.w.now-l.stuck < stallAfter+3*rtt:
	case l == &s.aside: // nobody watches a side stream
	case l == &s.there:
		s.from.deliver(s.life[0], node.Stalled{To: s.to.addr})
	default:
		s.to.deliver(s.life[1], node.Stalled{To: s.from.addr})
	}
	first := resend + rtt
	if !s.accepted {
		first = resendSYN
	}
	n.w.after(backOff(first, n.w.now-s.stalled, s.patience()), func() { n.arrive(s, l) })
	return false
}

// patience returns how long the stream may stall before it is given up.
func (s *stream) patience() time.Duration {
	switch {
	case s.made:
		return stallLimit
	case s.accepted:
		return handshakeLimit
	}
	return dialLimit
}

// backOff returns the time until the next retransmission, or until the limit, on a connection that
// has stalled for some time. Linux sends a loss probe after the first timeout, retransmits after
// another, and then doubles the timeout each time.
func backOff(first, stalled, limit time.Duration) time.Duration {
	return min(max(first, stalled), limit-stalled)
}

// tooLarge reports whether what a stream has to carry next is lost for its size. A
// handshake always is.
func (n *network) tooLarge(s *stream, l *lane) bool {
	there, back := n.links[s.from.i][s.to.i].Small, n.links[s.to.i][s.from.i].Small
	if !s.made {
		return there || back
	}
	return len(l.frames) > 0 && len(l.frames[0].data) > smallPacket && (there && l != &s.back || back && l == &s.back)
}

// answered sends on a stream on which its host has spoken what waits until that can be dialled.
func (n *network) answered(s *stream) {
	behind, is := n.behind[[2]int{s.to.i, s.from.i}]
	if waiting := n.streams[[2]int{s.to.i, s.from.i}]; is && waiting != nil && !waiting.made {
		waiting.there.frames = n.divert(s.to, waiting.there.frames, behind.since)
	}
}

// lose ends a stream with all that is under way in it, and tells who dialled it.
func (n *network) lose(s *stream, after time.Duration, refused bool) {
	delete(n.streams, [2]int{s.from.i, s.to.i})
	n.salvage(s)
	to, life := s.to.addr, s.life[0]
	if s.made {
		n.w.after(after, func() { s.from.deliver(life, node.StreamLost{To: to, Refused: refused}) })
		return
	}
	n.isBehind(s, time.Duration(n.luck.Int64N(int64(lastRedial))))
	n.undialled(s.from, to, s.there.frames, refused)
}

// reset breaks the streams of a process that ended. Its peers see it at once if
// the host still has power and the way is open, else when they next send.
func (n *network) reset(h *host) {
	for i := range n.w.hosts {
		n.salvage(n.streams[[2]int{h.i, i}])
		delete(n.streams, [2]int{h.i, i})
		s := n.streams[[2]int{i, h.i}]
		if s != nil && !s.forgotten(n.w.now) && h.powered && n.passes(h, s.from) && !n.links[h.i][i].NoTCP {
			n.lose(s, n.delay(), true)
		}
	}
	n.resetTunnels(h)
}

// ephemeral is the address from which a host's connections come.
func ephemeral(h *host) netip.AddrPort {
	return netip.AddrPortFrom(h.addr.Addr(), uint16(32768+h.life%16384))
}

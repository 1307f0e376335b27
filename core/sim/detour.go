package sim

import "time"

// A worker that cannot reach a member tunnels through another, as package workerlink does. It tries that
// when a dial has taken callAfter, or a connection has been silent for detourAfter.
const detourAfter = 2500 * time.Millisecond

// carries reports whether packets pass between the ends of a stream.
func (n *network) carries(s *stream) bool {
	if s.via == nil {
		return n.connects(s.from, s.to)
	}
	return s.via.life == s.viaLife && n.canRelay(s.via, s)
}

// canRelay reports whether a host can pass a worker's stream on.
func (n *network) canRelay(via *host, s *stream) bool {
	isOtherMember := via != s.to && !via.isWorker()
	runs := via.up() && !via.paused
	if !isOtherMember || !runs {
		return false
	}
	return n.connects(s.from, via) && n.calls(via, s.to)
}

// detour replaces a worker's stalled stream if another way works, and returns the stream to use.
// The frames in a connection are lost, and those that wait for a dial are not.
func (n *network) detour(s *stream) *stream {
	if !s.from.isWorker() || n.carries(s) {
		return s
	}
	var via *host
	for _, h := range n.w.hosts {
		if n.canRelay(h, s) {
			via = h
			break
		}
	}
	direct := n.connects(s.from, s.to)
	if via == nil && !direct {
		return s
	}
	fresh := n.dial(s.from, s.to, false)
	if fresh == nil {
		return s
	}
	if !direct {
		fresh.via = via
		fresh.viaLife = via.life
	}
	if !s.made {
		fresh.there.frames = s.there.frames
	}
	fresh.used = s.used
	return fresh
}

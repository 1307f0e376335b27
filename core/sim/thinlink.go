package sim

import (
	"slices"
	"time"
)

// packetOverhead is about the size of the headers around a datagram or a frame.
const packetOverhead = 60

// pieceSize is what the real transport has in flight to a host at least: two segments.
const pieceSize = 3000

// longestQueue is how long a datagram waits at most, because the real transport limits its streams to that.
const longestQueue = 400 * time.Millisecond

// shortQueue is the round trip at which hb's transfers aim.
const shortQueue = 120 * time.Millisecond

// A thinLink connects one host to all others at a limited rate. Each direction has its own queue.
// Tunnels and bulk frames do not pass through it; see Network.BulkQueue.
type thinLink struct {
	host           *host
	bytesPerSecond int
	upFree         moment // when all that the host has sent will have passed
	downFree       moment
	// delays has the last message that was delayed, and before it each that was delayed for longer.
	delays []span
}

// frameDelay enqueues the first frame of a lane. The others wait at their sender. Where grants queue, the
// connections take turns with pieces of equal size instead, as they do with TCP's segments.
func (l *thinLink) frameDelay(s *stream, way *lane) time.Duration {
	from, to := s.ends(way)
	first := way.frames[0]
	takesTurns := len(s.aside.frames) > 0 && way != &s.back || to.isWorker() || first.passed > 0
	switch {
	case !l.carries(from, to) || !takesTurns:
		return l.enqueue(from, to, len(first.data))
	case first.passed == len(first.data):
		return 0 // it was in the last piece
	}
	size := 0
	for i := 0; i < len(way.frames) && size < pieceSize; i++ {
		p := &way.frames[i]
		part := min(len(p.data)-p.passed, pieceSize-size)
		p.passed += part
		size += part
		if way != &s.there {
			break // the next may yet be withdrawn
		}
	}
	return l.enqueue(from, to, size)
}

// hasMoreOf reports whether only some pieces of a lane's first frame have passed. l may be nil.
func (l *thinLink) hasMoreOf(s *stream, way *lane) bool {
	first := way.frames[0]
	return l.carries(s.ends(way)) && 0 < first.passed && first.passed < len(first.data)
}

// carries reports whether messages between two hosts cross the link. l may be nil.
func (l *thinLink) carries(from, to *host) bool {
	return l != nil && (from == l.host) != (to == l.host)
}

// enqueue returns how long a message takes to pass the link, or 0 if it does not cross it. l may be nil.
func (l *thinLink) enqueue(from, to *host, size int) time.Duration {
	if !l.carries(from, to) {
		return 0
	}
	free := &l.downFree
	if from == l.host {
		free = &l.upFree
	}
	now := l.host.w.now
	*free = max(*free, now) + time.Duration(size+packetOverhead)*time.Second/time.Duration(l.bytesPerSecond)
	l.noteDelay(from, to, span{now, *free})
	return *free - now
}

// noteDelay records for how long a message has waited, if it crosses the link. l may be nil.
func (l *thinLink) noteDelay(from, to *host, wait span) {
	if l == nil || from != l.host && to != l.host {
		return
	}
	for n := len(l.delays); n > 0 && l.delays[n-1].length() <= wait.length(); n-- {
		l.delays = l.delays[:n-1]
	}
	l.delays = append(l.delays, wait)
}

// hasDelayed reports whether a message has waited for longer than least since a moment. l may be nil.
func (l *thinLink) hasDelayed(since moment, least time.Duration) bool {
	return l != nil && slices.ContainsFunc(l.delays, func(s span) bool { return s.end > since && s.length() > max(least, shortQueue) })
}

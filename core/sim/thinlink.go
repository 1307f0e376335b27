package sim

import (
	"slices"
	"time"
)

// packetOverhead is about the size of the headers around a datagram or a frame.
const packetOverhead = 60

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

// frameDelay enqueues the first frame of a lane. The others wait at their sender.
func (l *thinLink) frameDelay(s *stream, way *lane) time.Duration {
	from, to := s.ends(way)
	return l.enqueue(from, to, len(way.frames[0].data))
}

// enqueue returns how long a message takes to pass the link, or 0 if it does not cross it. l may be nil.
func (l *thinLink) enqueue(from, to *host, size int) time.Duration {
	if l == nil || (from == l.host) == (to == l.host) {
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

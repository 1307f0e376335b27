package sim

import "time"

// packetOverhead is about the size of the headers around a datagram or a frame.
const packetOverhead = 60

// longestQueue is how long a datagram waits at most, because the real transport limits its streams to that.
const longestQueue = 400 * time.Millisecond

// A thinLink connects one host to all others at a limited rate. Each direction has its own queue.
// Tunnels and side streams do not pass through it; see Network.BulkQueue.
type thinLink struct {
	host           *host
	bytesPerSecond int
	upFree         moment // when all that the host has sent will have passed
	downFree       moment
}

// frameDelay enqueues the first frame of a lane. The others wait at their sender.
func (l *thinLink) frameDelay(s *stream, way *lane) time.Duration {
	size := len(way.frames[0].data)
	if way == &s.back {
		return l.enqueue(s.to, s.from, size)
	}
	return l.enqueue(s.from, s.to, size)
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
	return *free - now
}

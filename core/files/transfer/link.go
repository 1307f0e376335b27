package transfer

import (
	"net"

	"hb/netutil/stream"
)

const (
	// fastRate is the rate, in bytes a second, from which a link carries data about as fast as one processor
	// compresses it.
	fastRate = 300e6
	// promisingRate is the rate from which a link is tried without compression. Compressed frames are too
	// small to show all that a fast link can carry.
	promisingRate = fastRate / 4
	// checkBytes is after how many bytes the rate is read again.
	checkBytes = maxFrame
	// A link gains one point of trust for each fast reading, up to maxTrust, and loses slowPenalty for each slow
	// one. So a busy machine's rare slow readings do not switch compression on.
	maxTrust    = 32
	slowPenalty = 4
	// firstPause is for how many readings a link that has failed its trial is not tried again. The pause grows
	// with each failure, up to maxPause, because a traffic shaper lets every short burst pass at full speed.
	firstPause = 64
	maxPause   = 4096
)

// A link decides whether the data for one connection is worth compressing. It compresses unless the kernel has
// measured that the connection is faster than the compressor. One body at a time may use it.
type link struct {
	rate func() float64 // in bytes a second, or 0 if it is unknown

	unchecked int  // bytes that may be sent before the next reading
	isPlain   bool // compression is off
	trust     int
	pause     int // readings that remain until the next trial
	lastPause int
}

func newLink(conn net.Conn) *link {
	return &link{rate: func() float64 { return stream.DeliveryRate(conn) }}
}

// shouldCompress records that n bytes are about to be sent, and reports whether to compress them.
func (l *link) shouldCompress(n int) bool {
	if l.unchecked <= 0 {
		l.unchecked = checkBytes
		l.check()
	}
	l.unchecked -= n
	return !l.isPlain
}

func (l *link) check() {
	switch {
	case l.pause > 0:
		l.pause--
	case !l.isPlain:
		l.isPlain = l.rate() >= promisingRate
		l.trust = 0
	case l.rate() >= fastRate:
		l.trust = min(l.trust+1, maxTrust)
		if l.trust == maxTrust {
			l.lastPause = 0
		}
	case l.trust >= slowPenalty:
		l.trust -= slowPenalty
	default:
		l.isPlain = false
		l.lastPause = min(max(8*l.lastPause, firstPause), maxPause)
		l.pause = l.lastPause
	}
}

// A linkConn is a client's connection, with the link that its uploads use.
type linkConn struct {
	net.Conn
	link *link
}

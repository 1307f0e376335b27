package stream

import (
	"crypto/x509"
	"errors"
	"math/rand/v2"
	"time"
)

// This file has streams end with the certificates that they began with. The side
// that accepted one cuts it on the dot: a handshake shows who somebody was, and a
// stream that lasts for ever would let him be so for ever. The side that dialled
// opens another long enough before that, under the certificates of that day, so
// that no honest stream is ever cut, which would look as if a process had died.
//
// In the same way it opens another after an hour or a gibibyte, as RFC 4253 (§9)
// advises for SSH: each handshake makes fresh keys, and whoever learns those of one
// stream can read no more than that. (TLS 1.3 could change them on the way, but
// crypto/tls never begins that, and its new keys follow from the old ones.)

// renewBefore is how long before a certificate expires the dialler replaces a stream. It exceeds
// idleLimit, so an unused stream is closed in time, too.
const renewBefore = 3 * idleLimit

const (
	// rekeyAfter is how long the keys of a stream are used at most; a quarter of it is
	// left to chance, so that streams which began together do not all begin anew
	// together.
	rekeyAfter = time.Hour
	// rekeyBytes is how many bytes may be sent under one set of keys.
	rekeyBytes = 1 << 30
)

var errExpired = errors.New("a certificate that it began with has ended")

// peer identifies the other end of a stream until a certificate expires. The zero peer is
// anonymous.
type peer struct {
	id    PeerID
	key   PeerKey
	until time.Time
}

// earlier is the end of two certificates, one of which may be missing.
func earlier(end time.Time, own *x509.Certificate) time.Time {
	if own != nil && own.NotAfter.Before(end) {
		return own.NotAfter
	}
	return end
}

// expired says whether a certificate of a peer's stream has ended.
func (g *Guard) expired(who peer) bool { return g.past(who.until) }

// past says whether a time has come; the zero time never does.
func (g *Guard) past(when time.Time) bool {
	return g != nil && !when.IsZero() && !g.now().Before(when)
}

// renewalTime is when a stream that was just dialled is to be replaced: of what is left
// it never takes more than half, so that one whose certificate is about to end,
// because nobody has renewed it, is not dialled for each frame.
func (g *Guard) renewalTime(who peer) time.Time {
	now := g.now()
	left := who.until.Sub(now)
	return now.Add(min(left-min(renewBefore, left/2), rekeyAfter-rand.N(rekeyAfter/4)))
}

// needsRenewal reports whether a stream is to be replaced, by its time or by what its keys have sealed
// in either direction: the other side answers no more on it then (back.write), and may have no
// other way to this one.
func (g *Guard) needsRenewal(s *outbound) bool {
	return g.past(s.renewAt) || g != nil && (s.sent >= rekeyBytes || s.received != nil && s.received.bytes.Load() >= rekeyBytes)
}

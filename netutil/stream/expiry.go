package stream

import (
	"crypto/x509"
	"errors"
	"math/rand/v2"
	"time"
)

// A stream ends with its certificates, or a peer would stay authenticated for ever. The accepting
// side closes it at the expiry. The dialling side replaces it well before, because a closed
// stream looks like a dead process. It also does so after an hour or a gibibyte, for fresh keys,
// as RFC 4253 (§9) advises for SSH. The key updates of TLS 1.3 would not do: crypto/tls never
// starts one, and its keys derive from the old ones.

// renewBefore is how long before a certificate expires the dialler replaces a stream. It exceeds
// idleLimit, so an unused stream is closed in time, too.
const renewBefore = 3 * idleLimit

const (
	// rekeyAfter is the longest life of a stream's keys. Up to a quarter is taken off at random, to
	// spread the handshakes.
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

// expired reports whether a certificate of a peer's stream has ended.
func (g *Guard) expired(who peer) bool { return g.past(who.until) }

// past reports whether a time has come; the zero time never does.
func (g *Guard) past(when time.Time) bool {
	return g != nil && !when.IsZero() && !g.now().Before(when)
}

// renewalTime returns when a new stream must be replaced. It leaves at least half of the
// certificate's remaining life, so that one about to expire does not cause a dial for each frame.
func (g *Guard) renewalTime(who peer) time.Time {
	now := g.now()
	left := who.until.Sub(now)
	return now.Add(min(left-min(renewBefore, left/2), rekeyAfter-rand.N(rekeyAfter/4)))
}

// needsRenewal reports whether a stream is too old, or has carried rekeyBytes in either
// direction. The peer then stops answering on it, and may have no other path.
func (g *Guard) needsRenewal(s *outbound) bool {
	return g.past(s.renewAt) || g != nil && (s.sent >= rekeyBytes || s.received != nil && s.received.bytes.Load() >= rekeyBytes)
}

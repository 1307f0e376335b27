package stream

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// PeerID names who is at the other end of a stream, as its certificate says.
// Zero is nobody in particular: a stream without TLS.
type PeerID uint64

// PeerKey is the public key that a peer has shown to have the private one of; zero
// without TLS, or of another algorithm than Ed25519. Whoever has the authority's own
// key can make a certificate for any PeerID, but not for the key of another.
type PeerKey [ed25519.PublicKeySize]byte

func keyOf(leaf *x509.Certificate) (k PeerKey) {
	if public, is := leaf.PublicKey.(ed25519.PublicKey); is {
		copy(k[:], public)
	}
	return k
}

// maxPeerStreams is how many streams one peer may have open to this process: one
// for its frames, one for its answers, and those that a broken way has left
// behind. The oldest gives way.
const maxPeerStreams = 8

// Credentials are what a handshake needs.
type Credentials struct {
	// Certificate is this process's own, with its key.
	Certificate tls.Certificate
	// Authority has signed the certificates of all members; no other is trusted.
	Authority *x509.CertPool
	// ServerName is in the certificates of all members.
	ServerName string
	// Recognise says whose a certificate is that the authority has signed and
	// that holds today. An error keeps whoever it is out.
	Recognise func(*x509.Certificate) (PeerID, error)
}

// Guard secures streams with TLS, admits peers that the authority has certified, and rejects
// barred ones. All streams of a process share one. A nil Guard means no TLS.
type Guard struct {
	// Calls is the protocol (ALPN) of streams between members on which both sides speak;
	// empty: there are none. It is set before the first stream.
	Calls string
	// Answers is the protocol of streams of frames on which the side that accepted them may
	// answer (Pool.Answer); empty: there are none. It is set before the first stream.
	Answers string
	// Returns is the protocol of calls that are dialled by the member that is called, because it
	// cannot be dialled. Recall has the member at an address do that (Guard.Return), by other ways
	// than streams; nil: there are none. Both are set before the first stream.
	Returns string
	Recall  func(at netip.AddrPort, call uint64)
	// Slack returns how long this node may have to wait for a processor; nil means not at all.
	// It is set before the first stream.
	Slack func() time.Duration

	protocol, anonymous string
	credentials         func() (Credentials, error)
	now                 func() time.Time // the clock that certificates are about

	rejections atomic.Uint64

	mu       sync.Mutex
	barred   map[PeerID]bool
	in       map[PeerID][]net.Conn       // the streams that were accepted, oldest first
	calls    map[PeerID][]net.Conn       // likewise
	out      map[net.Conn]PeerID         // those that were dialled
	reverses map[netip.AddrPort]*reverse // those of the accepted ones on which answers are heard
	pending  map[uint64]pendingCall      // calls that may be returned
}

// NewGuard makes a guard. Protocol is what streams of members are called (ALPN),
// strangers what is asked for by those without a certificate. Credentials are
// asked for at each handshake, since certificates are renewed, by several
// goroutines at once.
func NewGuard(protocol, strangers string, credentials func() (Credentials, error)) *Guard {
	return &Guard{
		protocol: protocol, anonymous: strangers, credentials: credentials, now: time.Now,
		barred: map[PeerID]bool{}, in: map[PeerID][]net.Conn{}, calls: map[PeerID][]net.Conn{}, out: map[net.Conn]PeerID{},
		reverses: map[netip.AddrPort]*reverse{}, pending: map[uint64]pendingCall{},
	}
}

// Rejections returns how many dialled streams the other side has ended without a word after
// the handshake. In TLS 1.3 that is how a client learns that its certificate was refused.
func (g *Guard) Rejections() uint64 { return g.rejections.Load() }

// Barred is why a stream was not opened: its peer is known, and kept out.
type Barred struct{ Peer PeerID }

// Error says whose certificate it is.
func (b *Barred) Error() string {
	return fmt.Sprintf("the certificate of %016x was revoked", uint64(b.Peer))
}

// Bar keeps a peer out from now on: what streams it has end at once, and none
// begins any more.
func (g *Guard) Bar(id PeerID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.barred[id] = true
	for _, conn := range slices.Concat(g.in[id], g.calls[id]) {
		abortLocked(conn)
	}
	for conn, peer := range g.out {
		if peer == id {
			abortLocked(conn)
		}
	}
}

// abortLocked is abort for a caller that holds the guard's lock.
func abortLocked(conn net.Conn) { abort(underlying(conn)) }

// underlying returns the socket of a stream. Closing a tunnel itself closes the call
// that carries it, which takes the guard's lock.
func underlying(conn net.Conn) net.Conn {
	if tcp := socketOf(conn); tcp != nil {
		return tcp
	}
	return conn
}

// abort ends a stream without waiting for its other side.
func abort(conn net.Conn) {
	if t, is := conn.(*net.TCPConn); is {
		_ = t.SetLinger(0)
	}
	_ = conn.Close()
}

// check returns a *Barred if the peer is barred.
func (g *Guard) check(id PeerID) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.checkLocked(id)
}

func (g *Guard) checkLocked(id PeerID) error {
	if g.barred[id] {
		return &Barred{id}
	}
	return nil
}

// addAccepted takes note of a stream that was accepted, so that Bar finds it. It looks
// once more whether the peer is barred: that may have happened since the handshake.
func (g *Guard) addAccepted(id PeerID, conn net.Conn, call bool) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.checkLocked(id); err != nil {
		return err
	}
	streams, most := g.in, maxPeerStreams
	if call {
		streams, most = g.calls, maxCalls
	}
	streams[id] = append(streams[id], conn)
	if len(streams[id]) > most {
		_ = underlying(streams[id][0]).Close()
	}
	return nil
}

// removeAccepted forgets a stream that was accepted.
func (g *Guard) removeAccepted(id PeerID, conn net.Conn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, streams := range []map[PeerID][]net.Conn{g.in, g.calls} {
		streams[id] = slices.DeleteFunc(streams[id], func(c net.Conn) bool { return c == conn })
		if len(streams[id]) == 0 {
			delete(streams, id)
		}
	}
}

// addDialled takes note of a stream that was dialled, unless its peer is barred.
func (g *Guard) addDialled(id PeerID, conn net.Conn) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.checkLocked(id); err != nil {
		return err
	}
	g.out[conn] = id
	return nil
}

// removeDialled forgets a dialled stream that has ended.
func (g *Guard) removeDialled(conn net.Conn) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.out, conn)
}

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

// PeerID identifies a peer by its certificate. It is zero without TLS.
type PeerID uint64

// PeerKey is a peer's authenticated Ed25519 key, or zero. The authority can certify any PeerID,
// but cannot impersonate a key.
type PeerKey [ed25519.PublicKeySize]byte

func keyOf(leaf *x509.Certificate) (k PeerKey) {
	if public, is := leaf.PublicKey.(ed25519.PublicKey); is {
		copy(k[:], public)
	}
	return k
}

// maxPeerStreams limits the streams from one peer: one for frames, one for answers, two side
// streams, and those left by broken paths. The oldest is closed first.
const maxPeerStreams = 8

// Credentials are what a handshake needs.
type Credentials struct {
	// Certificate is this process's own, with its key.
	Certificate tls.Certificate
	// Authority has signed the certificates of all members; no other is trusted.
	Authority *x509.CertPool
	// ServerName is in the certificates of all members.
	ServerName string
	// Recognise returns the owner of a verified certificate. An error rejects the peer.
	Recognise func(*x509.Certificate) (PeerID, error)
	// RecogniseGuest is the same for a peer that asks for Guard.Guests. No certificate may pass both.
	RecogniseGuest func(*x509.Certificate) (PeerID, error)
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
	// Guests is the protocol of a Guest; empty: there are none. It is set before the first stream.
	Guests string
	// Slack returns how long this node may have to wait for a processor; nil means not at all.
	// It is set before the first stream.
	Slack func() time.Duration

	protocol, anonymous string
	credentials         func() (Credentials, error)
	now                 func() time.Time // the clock that certificates are about

	rejections atomic.Uint64
	pacer      pacer

	mu       sync.Mutex
	barred   map[PeerID]bool
	in       map[PeerID][]net.Conn       // the streams that were accepted, oldest first
	calls    map[PeerID][]net.Conn       // likewise
	out      map[net.Conn]PeerID         // those that were dialled
	reverses map[netip.AddrPort]*reverse // those of the accepted ones on which answers are heard
	pending  map[uint64]pendingCall      // calls that may be returned
}

// NewGuard returns a Guard. Protocol is the ALPN name for members, and anonymous that for peers
// without a certificate. Each handshake calls credentials, possibly concurrently.
func NewGuard(protocol, anonymous string, credentials func() (Credentials, error)) *Guard {
	return &Guard{
		protocol: protocol, anonymous: anonymous, credentials: credentials, now: time.Now,
		barred: map[PeerID]bool{}, in: map[PeerID][]net.Conn{}, calls: map[PeerID][]net.Conn{}, out: map[net.Conn]PeerID{},
		reverses: map[netip.AddrPort]*reverse{}, pending: map[uint64]pendingCall{},
	}
}

// Rejections returns how many dialled streams the other side has ended without a word after
// the handshake. In TLS 1.3 that is how a client learns that its certificate was refused.
func (g *Guard) Rejections() uint64 { return g.rejections.Load() }

// Barred is the error for a peer that Bar has excluded.
type Barred struct{ Peer PeerID }

// Error says whose certificate it is.
func (b *Barred) Error() string {
	return fmt.Sprintf("the certificate of %016x was revoked", uint64(b.Peer))
}

// Bar closes a peer's streams, and rejects new ones.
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

// addAccepted registers a stream for Bar. It fails if the peer was barred since the handshake.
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

// addDialled registers a stream for Bar, unless its peer is barred.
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

package stream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"
)

const (
	// handshakeLimit is how long the handshake of an accepted connection may take; a
	// healthy one takes two round trips.
	handshakeLimit = 5 * time.Second
	// dialledLimit is the same for the side that dials. It is longer because a busy
	// peer accepts late, and would then work for connections that were given up.
	dialledLimit = 3 * handshakeLimit
	// handshakeBytes is what the other side may send for it: a greeting and a
	// chain of two certificates are below a quarter of it.
	handshakeBytes = 16 << 10
)

// handshakeSteps is how often a handshake waits for a processor, on both sides together.
const handshakeSteps = 4

// stretch lengthens the limit of a handshake on an overloaded node. One that timed out
// would be repeated, and cost the same again.
func (g *Guard) stretch(limit time.Duration) time.Duration {
	if g.Slack == nil {
		return limit
	}
	return limit + handshakeSteps*g.Slack()
}

// disableWrites ends whatever is written to a connection from now on, by a deadline that has passed.
func disableWrites(conn net.Conn) { _ = conn.SetWriteDeadline(time.Unix(1, 0)) }

var (
	errTooLong  = fmt.Errorf("more than %d bytes were sent for a handshake", handshakeBytes)
	errProtocol = errors.New("the other side does not ask for a protocol of this cluster")
)

// baseConfig is what both sides of every stream have in common. Without tickets no
// stream begins without a look at the other's certificate; streams last, so that
// a whole handshake for each costs nothing that could be measured.
func (g *Guard) baseConfig(c Credentials) *tls.Config {
	return &tls.Config{
		Time:       g.now,
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		Certificates: []tls.Certificate{c.Certificate},
		RootCAs:      c.Authority, ClientCAs: c.Authority, ServerName: c.ServerName,
	}
}

// serverConfig chooses by the client's protocol (ALPN). If anonymous is set, it admits clients
// without a certificate. For a guest it calls awaitTurn, before the costly part of the handshake.
func (g *Guard) serverConfig(anonymous bool, who *peer, awaitTurn func(urgent bool) error) *tls.Config {
	choose := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		own, err := g.credentials()
		if err != nil {
			return nil, err
		}
		c, member := g.baseConfig(own), g.protocol
		for _, other := range []string{g.Calls, g.Answers, g.Returns} {
			if other != "" && slices.Contains(hello.SupportedProtos, other) {
				member = other
			}
		}
		switch {
		case slices.Contains(hello.SupportedProtos, member):
			c.NextProtos, c.ClientAuth = []string{member}, tls.RequireAndVerifyClientCert
			c.VerifyConnection = func(s tls.ConnectionState) (err error) {
				if *who, err = g.identify(own, s, []string{member}); err == nil {
					err = g.check(who.id)
				}
				return err
			}
		case g.Guests != "" && own.RecogniseGuest != nil && slices.Contains(hello.SupportedProtos, g.Guests):
			c.NextProtos, c.ClientAuth, own.Recognise = []string{g.Guests}, tls.RequireAndVerifyClientCert, own.RecogniseGuest
			c.VerifyConnection = func(s tls.ConnectionState) (err error) {
				*who, err = g.identify(own, s, c.NextProtos)
				return err
			}
			return c, awaitTurn(slices.Contains(hello.SupportedProtos, urgentProtocol))
		case anonymous && slices.Contains(hello.SupportedProtos, g.anonymous):
			c.NextProtos = []string{g.anonymous}
		default:
			return nil, errProtocol
		}
		return c, nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, GetConfigForClient: choose}
}

// clientConfig is for a stream to a member.
func (g *Guard) clientConfig(who *peer, protocols []string) (*tls.Config, error) {
	own, err := g.credentials()
	if err != nil {
		return nil, err
	}
	c := g.baseConfig(own)
	c.NextProtos = protocols
	c.VerifyConnection = func(s tls.ConnectionState) (err error) {
		*who, err = g.identify(own, s, protocols)
		return err
	}
	return c, nil
}

// identify says who is at the other end, once the library has verified the
// certificate. It runs for every stream, on either side.
func (g *Guard) identify(own Credentials, s tls.ConnectionState, protocols []string) (peer, error) {
	if !slices.Contains(protocols, s.NegotiatedProtocol) {
		return peer{}, errProtocol
	}
	if len(s.VerifiedChains) == 0 {
		return peer{}, errors.New("no certificate was verified")
	}
	leaf := s.VerifiedChains[0][0]
	id, err := own.Recognise(leaf)
	if err == nil && id == 0 {
		err = errors.New("its certificate does not name a node")
	}
	return peer{id, keyOf(leaf), earlier(leaf.NotAfter, own.Certificate.Leaf)}, err
}

// accept runs the server's handshake. It returns the zero peer for an anonymous client, if those
// are allowed. Guests wait at the turnstile.
func (g *Guard) accept(ctx context.Context, conn net.Conn, anonymous bool, guests *turnstile) (*tls.Conn, peer, error) {
	var who peer
	queued := &queuedConn{Conn: g.Pace(conn)}
	defer queued.endTurn()
	awaitTurn := func(urgent bool) error {
		err := queued.awaitTurn(ctx, guests, urgent)
		_ = conn.SetDeadline(time.Now().Add(g.stretch(handshakeLimit))) // the wait is not the peer's fault
		return err
	}
	leash := &limitedConn{Conn: queued, left: handshakeBytes}
	t := tls.Server(leash, g.serverConfig(anonymous, &who, awaitTurn))
	if err := runHandshake(ctx, conn, t, g.stretch(handshakeLimit)); err != nil {
		return nil, peer{}, err
	}
	if t.ConnectionState().NegotiatedProtocol == g.anonymous {
		return t, peer{}, nil
	}
	leash.left = unlimited
	if g.isCall(t) || g.isGuest(t) {
		return t, who, nil
	}
	// Only answers may write from here on, or endless key updates could keep this side busy.
	disableWrites(conn)
	return t, who, nil
}

// isAnswered reports whether a handshake was for frames in both directions.
func (g *Guard) isAnswered(conn *tls.Conn) bool {
	return g.Answers != "" && conn.ConnectionState().NegotiatedProtocol == g.Answers
}

// dial runs the client's handshake, and offers protocols in order of preference.
func (g *Guard) dial(ctx context.Context, conn net.Conn, protocols ...string) (*tls.Conn, peer, error) {
	var who peer
	c, err := g.clientConfig(&who, protocols)
	if err != nil {
		return nil, peer{}, err
	}
	t := tls.Client(g.Pace(conn), c)
	if err := runHandshake(ctx, conn, t, g.stretch(dialledLimit)); err != nil {
		return nil, peer{}, err
	}
	return t, who, nil
}

func runHandshake(ctx context.Context, conn net.Conn, t *tls.Conn, limit time.Duration) error {
	_ = conn.SetDeadline(time.Now().Add(limit))
	defer func() { _ = conn.SetDeadline(time.Time{}) }()
	return t.HandshakeContext(ctx)
}

const unlimited = -1

// limitedConn limits the bytes read. TLS would accept 256 KiB from an unauthenticated peer.
type limitedConn struct {
	net.Conn
	left int
}

func (l *limitedConn) Read(b []byte) (int, error) {
	if l.left == unlimited {
		return l.Conn.Read(b)
	}
	if l.left == 0 {
		return 0, errTooLong
	}
	n, err := l.Conn.Read(b[:min(len(b), l.left)])
	l.left -= n
	return n, err
}

package stream

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"time"
)

// A Guest is a connection between a member and a peer that the authority has certified for a
// lesser role. Guests have their own protocol, and dial only. They get neither streams nor calls,
// and do not count towards Incoming.MaxStreams.
type Guest struct {
	*tls.Conn
	// Peer and Key identify the other side.
	Peer PeerID
	Key  PeerKey

	guard *Guard
}

// Close closes the socket without waiting for the other side. What was written is still delivered.
func (g Guest) Close() error { return underlying(g.Conn).Close() }

// From returns the address of the other side.
func (g Guest) From() netip.AddrPort { return remote(g.Conn) }

// Pace is Guard.Pace for a connection to which the guest's bytes are relayed.
func (g Guest) Pace(onward net.Conn) net.Conn { return g.guard.Pace(onward) }

// DialAsGuest connects to the member at an address.
func (g *Guard) DialAsGuest(ctx context.Context, to netip.AddrPort) (Guest, error) {
	tcp, err := dialCall(ctx, to, new(dialer))
	if err != nil {
		return Guest{}, err
	}
	return g.HandshakeAsGuest(ctx, tcp, GuestOptions{})
}

// GuestOptions concern the wait of a handshake at a member to which many guests connect at once.
type GuestOptions struct {
	// Urgent asks for a turn ahead of the crowd.
	Urgent bool
	// Queued, if not nil, is called when the member says that the handshake waits for its turn.
	Queued func()
}

// HandshakeAsGuest begins TLS with the member at the other end of a connection, which may itself
// be a Guest. It closes the connection on error.
func (g *Guard) HandshakeAsGuest(ctx context.Context, under net.Conn, o GuestOptions) (Guest, error) {
	protocols := []string{g.Guests}
	if o.Urgent {
		protocols = append(protocols, urgentProtocol)
	}
	conn, who, err := g.dial(ctx, &noticeConn{Conn: under, queued: o.Queued}, protocols...)
	if err != nil {
		_ = underlying(under).Close()
		return Guest{}, err
	}
	return Guest{conn, who.id, who.key, g}, nil
}

func (g *Guard) isGuest(conn *tls.Conn) bool {
	return g.Guests != "" && conn.ConnectionState().NegotiatedProtocol == g.Guests
}

// serveGuest passes a guest to in.Guest, and closes it when a certificate expires.
func (in Incoming) serveGuest(ctx context.Context, conn *tls.Conn, who peer, place *slot) error {
	if in.Guest == nil {
		return errProtocol
	}
	place.released = !place.leave()
	guest := Guest{conn, who.id, who.key, in.Guard}
	defer time.AfterFunc(who.until.Sub(in.Guard.now()), func() { _ = guest.Close() }).Stop()
	return in.Guest(ctx, guest)
}

// ServeGuest passes a guest to Accept, and returns when it has been closed.
func (c *Calls) ServeGuest(ctx context.Context, g Guest) {
	_ = c.serve(ctx, underlying(g.Conn), g, peer{id: g.Peer, key: g.Key}) // it returns no error
}

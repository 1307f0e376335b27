package stream

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	// tunnelLimit bounds the setup of a tunnel, on both of its legs.
	tunnelLimit = 10 * time.Second
	// lastLeg is the header by which a relay tells the target that the tunnel ends there.
	lastLeg = "Hb-Last-Leg"
	// forStream is the header that marks the tunnel of a pool. A relay may abort it, because the pool dials again.
	forStream = "Hb-Stream"
)

// tunnel opens a connection to the member at to through the member at via. The
// relay copies bytes; the caller's own handshake with the target follows. Header is forStream or "".
func (g *Guard) tunnel(ctx context.Context, via, to netip.AddrPort, header string) (net.Conn, error) {
	conn, err := g.connect(ctx, via, to, header)
	if err != nil {
		return nil, &handshakeError{err} // a relay that refuses says nothing of the target's process
	}
	return conn, nil
}

// connect calls the member at next and asks it for a tunnel to target. It sets a header to true,
// unless that is "".
func (g *Guard) connect(ctx context.Context, next, target netip.AddrPort, header string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, tunnelLimit)
	defer cancel()
	call, err := g.Call(ctx, next)
	if err != nil {
		return nil, err
	}
	conn := &tunnelConn{call}
	stop := context.AfterFunc(ctx, func() { abort(conn) })
	err = requestTunnel(conn, target, header)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		abort(conn)
		return nil, fmt.Errorf("tunnel to %v through %v: %w", target, next, err)
	}
	return conn, nil
}

func requestTunnel(conn net.Conn, target netip.AddrPort, header string) error {
	host := netip.AddrPortFrom(target.Addr().WithZone(""), target.Port())
	if header != "" {
		header += ": true\r\n"
	}
	if _, err := fmt.Fprintf(conn, "CONNECT %v HTTP/1.1\r\nHost: %v\r\n%s\r\n", host, host, header); err != nil {
		return err
	}
	// The other side is silent after its response until this side speaks, so the
	// buffer holds nothing of the tunnel.
	resp, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodConnect})
	if err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the answer is %s", resp.Status)
	}
	return nil
}

// CallVia is Call through the relay at via, with TLS from end to end.
func (g *Guard) CallVia(ctx context.Context, via, to netip.AddrPort) (net.Conn, error) {
	conn, err := g.tunnel(ctx, via, to, "")
	if err != nil || g == nil {
		return conn, err
	}
	call, err := g.secureCall(ctx, conn, g.Calls)
	if err != nil {
		return nil, err
	}
	return call, nil
}

// Relay serves the CONNECT requests that arrive on calls: it passes a tunnel on
// to another member, or ends one in this process.
type Relay struct {
	Guard *Guard
	// Member returns the address of the member that listens at an address without
	// a zone, and false if there is none. Tunnels lead nowhere else.
	Member func(context.Context, netip.AddrPort) (netip.AddrPort, bool)
	// Ends gets the tunnels that end here. The caller serves them with Serve, like
	// the connections of any listener.
	Ends *Calls
	// Context ends all tunnels when it is done.
	Context context.Context

	streams sync.Map // the target of each *net.TCPConn on which a stream is passed on
}

// EndsTunnel reports whether a request is for a tunnel that ends in this process.
func EndsTunnel(r *http.Request) bool {
	return r.Method == http.MethodConnect && r.Header.Get(lastLeg) == "true"
}

// ServeHTTP serves one tunnel until it ends.
func (r *Relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	var onward net.Conn
	if !EndsTunnel(req) {
		named, err := netip.ParseAddrPort(req.Host)
		target, ok := r.Member(req.Context(), named)
		if err != nil || !ok {
			http.Error(w, "no member has this address", http.StatusForbidden)
			return
		}
		if onward, err = r.Guard.connect(req.Context(), target, target, lastLeg); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer abort(onward)
		if tcp := socketOf(onward); tcp != nil && req.Header.Get(forStream) == "true" {
			r.streams.Store(tcp, target)
			defer r.streams.Delete(tcp)
		}
	}
	call, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	conn := &tunnelConn{call}
	defer abort(conn)
	defer context.AfterFunc(r.Context, func() { abort(conn) })()
	if _, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return // the caller has gone
	}
	if onward == nil {
		_ = r.Ends.serve(r.Context, conn, conn, peer{}) // it returns no error
		return
	}
	if caller, err := netip.ParseAddrPort(req.RemoteAddr); err == nil && req.Header.Get(forStream) == "true" {
		// The caller may be back from an outage that this node has not noticed, for want of traffic of its own.
		splice(&returningConn{Conn: conn, returned: func() { r.redial(caller.Addr().Unmap()) }}, onward)
		return
	}
	splice(conn, onward)
}

// splice copies in both directions until one side ends, and closes both.
func splice(a, b net.Conn) {
	done := make(chan struct{})
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the ends of the tunnel see what broke
		_ = to.Close()
	}
	go func() {
		defer close(done)
		pass(a, b)
	}()
	pass(b, a)
	<-done
}

// tunnelConn is a call that carries a tunnel.
type tunnelConn struct{ net.Conn }

// Close closes the socket first, so that TLS does not wait to say goodbye.
func (t *tunnelConn) Close() error {
	if tcp := socketOf(t.Conn); tcp != nil {
		_ = tcp.Close() // Close below reports it
	}
	return t.Conn.Close()
}

// socketOf returns the TCP connection under a connection of this package, or nil.
func socketOf(conn net.Conn) *net.TCPConn {
	tcp, _ := unwrap(conn)
	return tcp
}

// unwrap is socketOf, and also reports whether one of the layers paces its writes.
func unwrap(conn net.Conn) (tcp *net.TCPConn, paced bool) {
	for ; conn != nil; conn = layerBelow(conn) {
		switch c := conn.(type) {
		case *net.TCPConn:
			return c, false
		case *pacedConn:
			return c.tcp, true
		}
	}
	return nil, false
}

// layerBelow returns the connection that a connection wraps, or nil.
func layerBelow(conn net.Conn) net.Conn {
	switch c := conn.(type) {
	case interface{ NetConn() net.Conn }: // such as a tls.Conn or a Guest
		return c.NetConn()
	case *tunnelConn:
		return c.Conn
	case *dialledCall:
		return c.Conn
	case *acceptedCall:
		return c.Conn
	case *limitedConn:
		return c.Conn
	case *queuedConn:
		return c.Conn
	case *noticeConn:
		return c.Conn
	case *peekedConn:
		return c.Conn
	}
	return nil
}

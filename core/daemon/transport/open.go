package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"

	"hb/core"
	"hb/core/config"
	"hb/core/daemon/service"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/trust/pki"
	"hb/netutil/datagram"
	"hb/netutil/stream"
)

// Options configures a Network.
type Options struct {
	Config config.Config // as at the start
	Bind   []netip.AddrPort
	Seeds  *Seeds
	Guard  *stream.Guard        // nil means no TLS, no beacons, and only peers of this user
	Slack  func() time.Duration // see stream.Guard
	// ServeAnonymous serves a connection without a client certificate.
	ServeAnonymous func(context.Context, netip.AddrPort, *tls.Conn) error
	// ServeWorker serves a connection with a worker's certificate.
	ServeWorker func(context.Context, stream.Guest) error
	// Offer is like Env.Tell, but drops the event and returns false if the queue is full.
	Offer func(node.Event) bool
	// Deliver is like Env.Tell, and calls done once the node has handled the event.
	Deliver func(ev node.Event, done func()) bool
}

// Open opens the sockets and chooses the address to advertise. After a fault nothing is open;
// one with CodeBusy may be temporary.
func Open(env service.Env, o Options) (*Network, *core.Fault) {
	n := &Network{env: env, options: o, guard: o.Guard}
	if g := n.guard; g != nil {
		g.Slack, g.Calls, g.Returns = o.Slack, pki.ProtoCall, pki.ProtoReturn
		g.Recall = func(at netip.AddrPort, call uint64) { env.Tell(node.Undialled{To: at, Call: call}) }
	}
	n.openPools()
	if fault := n.openSockets(); fault != nil {
		n.Close(0)
		return nil, fault
	}
	return n, nil
}

func (n *Network) openSockets() *core.Fault {
	if n.guard == nil {
		if fault := n.options.Seeds.requireOwnSeeds(); fault != nil {
			return fault
		}
	}
	if fault := n.listen(n.options.Bind); fault != nil {
		return fault
	}
	n.calls = stream.NewCalls(n.tcp[0].Addr())
	conf, bound := &n.options.Config, n.udp[0].Addr()
	n.addr = advertisedAddress{configured: conf.Node.Advertise, bound: bound, only: conf.Node.Interface}
	if fault := n.addr.init(conf); fault != nil {
		return fault
	}
	if !conf.Discover.Beacons || n.guard == nil || bound.Addr().IsLoopback() {
		return nil
	}
	return n.openBeacons()
}

// freePortTries is how often another free port is looked for when one that TCP
// had free is taken on UDP.
const freePortTries = 32

// listen opens UDP and TCP at each address. A port 0 is chosen with the first
// and kept for the others.
func (n *Network) listen(bind []netip.AddrPort) *core.Fault {
	port := uint16(0)
	for _, at := range bind {
		if at.Port() == 0 {
			at = netip.AddrPortFrom(at.Addr(), port)
		}
		got, fault := n.listenOne(at)
		if fault != nil {
			return fault
		}
		port = got
	}
	return nil
}

func (n *Network) listenOne(at netip.AddrPort) (port uint16, fault *core.Fault) {
	for try := 1; ; try++ {
		tcp, err := stream.Listen(at)
		if err != nil {
			return 0, bindFault("TCP", at, err)
		}
		real := netip.AddrPortFrom(at.Addr(), tcp.Addr().(*net.TCPAddr).AddrPort().Port())
		udp, err := datagram.ListenUDP(real)
		if err == nil {
			n.tcp, n.udp = append(n.tcp, tcp), append(n.udp, udp)
			return real.Port(), nil
		}
		_ = tcp.Close()
		if at.Port() != 0 || !errors.Is(err, syscall.EADDRINUSE) || try == freePortTries {
			return 0, bindFault("UDP", real, err)
		}
	}
}

// bindFault explains why listening on an address has failed.
func bindFault(protocol string, at netip.AddrPort, err error) *core.Fault {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return core.Faultf(core.CodeIO, "cannot listen on %s port %v: it is in use", protocol, at).
			WithHint("perhaps another node runs here: ss -lntup 'sport = %d' shows the process; --bind chooses another port", at.Port())
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return core.Faultf(core.CodeBusy, "cannot listen on %v: this machine has no such address", at).
			WithHint("ip addr lists its addresses")
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return core.Faultf(core.CodeDenied, "cannot listen on %s port %v: %v", protocol, at, linux.Errno(err)).
			WithHint("ports below 1024 need root; choose a higher one with --bind")
	}
	return core.Faultf(core.CodeIO, "cannot listen on %s port %v: %v", protocol, at, linux.Errno(err))
}

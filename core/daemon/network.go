package daemon

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/trust/pki"
	"hb/netutil"
	"hb/netutil/datagram"
	"hb/netutil/stream"
)

// freePortTries is how often another free port is looked for when one that TCP
// had free is taken on UDP.
const freePortTries = 32

// network is every socket but the local one.
type network struct {
	udp     []*datagram.UDP
	tcp     []net.Listener
	beacons []*beacons // one for each address family; none: neither sends nor hears beacons
	pool    *stream.Pool
	answer  *stream.Pool                    // to strangers
	relayed map[netip.AddrPort]*stream.Pool // by relay
	routes  *routes
	tunnels *stream.Calls // those that end here
	queue   *queue
	figures *figures
	guard   *stream.Guard // of all streams; nil: they are in the clear
	calls   *stream.Calls // for the server that other members call
	// stranger answers whoever has no certificate.
	stranger func(context.Context, netip.AddrPort, *tls.Conn) error
	log      func(warn bool, text string)
}

// listen opens UDP and TCP at each address. A port 0 is chosen with the first
// and kept for the others.
func (n *network) listen(bind []netip.AddrPort) *core.Fault {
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

func (n *network) listenOne(at netip.AddrPort) (port uint16, fault *core.Fault) {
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
		tcp.Close()
		if at.Port() != 0 || !errors.Is(err, syscall.EADDRINUSE) || try == freePortTries {
			return 0, bindFault("UDP", real, err)
		}
	}
}

// bindFault says in one line why an address cannot be heard at.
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

// serve brings everything that arrives to the queue until the sockets close.
func (n *network) serve(ctx context.Context, spawn func(func())) {
	for _, udp := range n.udp {
		spawn(func() { n.read(udp.Read, false) })
	}
	for _, b := range n.beacons {
		spawn(func() { b.read(ctx.Done(), func(next func() (datagram.Received, error)) { n.read(next, true) }) })
	}
	for _, tcp := range append(slices.Clone(n.tcp), n.tunnels) {
		told := strangers{}
		rejected := make(chan refusedStream, 16)
		spawn(func() {
			for r := range rejected {
				switch {
				case !told.first(r.from.Addr().String()):
				case r.from.IsValid():
					n.log(true, fmt.Sprintf("refused a connection from %v: %v (the next ones from this address are not logged)", r.from, r.why))
				default:
					n.log(true, r.why.Error())
				}
			}
		})
		reject := func(from netip.AddrPort, why error) {
			if barred := (*stream.Barred)(nil); errors.As(why, &barred) {
				n.queue.offer(node.Knocked{Peer: core.NodeID(barred.Peer)})
			}
			select {
			case rejected <- refusedStream{from, why}:
			default:
			}
		}
		spawn(func() {
			defer close(rejected)
			err := stream.Serve(ctx, tcp, stream.Incoming{
				Guard: n.guard, Calls: n.calls,
				Anonymous: func(ctx context.Context, from netip.AddrPort, conn *tls.Conn) {
					if err := n.stranger(ctx, from, conn); err != nil && ctx.Err() == nil {
						reject(from, err)
					}
				},
				Deliver: n.deliver, Reject: reject,
			})
			if err != nil && ctx.Err() == nil {
				n.log(true, fmt.Sprintf("the node no longer accepts connections: %v", err))
			}
		})
	}
}

// deliver brings a frame to the queue, and waits until there is room.
func (n *network) deliver(a stream.Arrival) bool {
	n.figures.framesIn.add(len(a.Frame))
	return n.queue.put(input{ev: node.Frame{From: a.From, Peer: core.NodeID(a.Peer), Key: a.Key, Data: a.Frame}, done: a.Done})
}

// refusedStream is an incoming stream that was ended, and why.
type refusedStream struct {
	from netip.AddrPort
	why  error
}

// read moves datagrams to the queue; with no room there they are lost, as they
// would be in the kernel.
func (n *network) read(next func() (datagram.Received, error), beacon bool) {
	for {
		got, err := next()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			n.log(true, fmt.Sprintf("the node no longer receives UDP packets: %v", err))
			return
		case got.Refused:
			n.queue.offer(node.Unreachable{To: got.From})
		default:
			n.figures.datagramsIn.add(len(got.Data))
			if !n.queue.offer(node.Datagram{From: got.From, Data: got.Data, Beacon: beacon, Arrived: now()}) {
				n.figures.lost.Add(1)
			}
		}
	}
}

// mostStrangers is how many strangers are answered on streams at a time: of a thousand
// machines that start at once, all within seconds.
const mostStrangers = 256

// openPools makes the outgoing side of streams.
func (n *network) openPools() {
	if n.guard != nil {
		n.guard.Answers = pki.ProtoAnswers
	}
	lost := func(to netip.AddrPort, refused bool) { n.queue.tell(node.StreamLost{To: to, Refused: refused}) }
	n.pool, n.answer = stream.NewPool(n.guard, lost), stream.NewAnswers(n.guard, mostStrangers, lost)
	n.pool.OnUnreachable(func(at netip.AddrPort) { n.queue.tell(node.Undialled{To: at}) })
	n.pool.OnDial(func(to netip.AddrPort) { n.queue.offer(node.Dialled{To: to}) })
	n.pool.OnStall(func(to netip.AddrPort) { n.queue.offer(node.Stalled{To: to}) })
	n.relayed, n.routes = map[netip.AddrPort]*stream.Pool{}, &routes{guard: n.guard, tell: n.queue.tell}
	n.tunnels = stream.NewCalls(&net.TCPAddr{})
	n.pool.ReadAnswers(stream.Incoming{Guard: n.guard, Deliver: n.deliver})
}

// through returns the pool for streams through a relay.
func (n *network) through(via netip.AddrPort) *stream.Pool {
	pool := n.relayed[via]
	if pool == nil {
		pool = stream.NewRelayed(n.guard, via, func(to netip.AddrPort, _ bool) { n.queue.tell(node.StreamLost{To: to, Via: via}) })
		pool.OnStall(func(to netip.AddrPort) { n.queue.offer(node.Stalled{To: to, Via: via}) })
		n.relayed[via] = pool
	}
	return pool
}

// bar ends the streams of a node that was forgotten, and lets none begin.
func (n *network) bar(id core.NodeID) {
	if n.guard != nil {
		n.guard.Bar(stream.PeerID(id))
	}
}

// closePools lets what is queued leave, within the grace given.
func (n *network) closePools(grace time.Duration) {
	n.answer.Close(0)
	var closing sync.WaitGroup
	for _, pool := range n.relayed {
		closing.Go(func() { pool.Close(grace) })
	}
	n.pool.Close(grace)
	closing.Wait()
}

// sendFrame queues a frame; one for a peer leaves with the next flush.
func (n *network) sendFrame(f node.SendFrame) {
	n.figures.framesOut.add(len(f.Data))
	pool := n.pool
	if f.Stranger {
		pool = n.answer
	}
	switch {
	case f.Via.IsValid():
		pool = n.through(f.Via)
		pool.Queue(f.To, f.Key, f.Data)
		pool.Flush()
	case f.On.IsValid():
		if pool.Answer(f.On, f.To, f.Key, f.Data); f.Stranger {
			pool.Flush()
		}
	case f.Stranger:
		pool.Send(f.To, f.Data)
	default:
		pool.Queue(f.To, f.Key, f.Data)
	}
}

// send sends a datagram. What this machine cannot send is lost like what the
// network loses: the protocols live with that.
func (n *network) send(to netip.AddrPort, data []byte) {
	if from := n.source(to.Addr()); from != nil {
		n.figures.datagramsOut.add(len(data))
		_ = from.Write(data, to)
	}
}

// source chooses the socket to send from: one that can reach the address's
// kind, if there is a choice.
func (n *network) source(to netip.Addr) *datagram.UDP {
	var best *datagram.UDP
	for _, udp := range n.udp {
		at := udp.Addr().Addr()
		switch {
		case at.Is4() != to.Is4() && !at.IsUnspecified():
		case at.IsLoopback() == to.IsLoopback():
			return udp
		case best == nil || at.IsUnspecified():
			best = udp
		}
	}
	return best
}

// openBeacons opens the socket for beacons of IPv4, and that of IPv6 if ipv6 is set. It
// returns an *netutil.Absent if no interface can send any yet.
func (n *network) openBeacons(o *Options, ipv6 bool) error {
	n.beacons = []*beacons{newBeacons(o)}
	err := n.beacons[0].look()
	if !ipv6 {
		return err
	}
	n.beacons = append(n.beacons, newBeacons6(o))
	var absent *netutil.Absent
	switch err6 := n.beacons[1].look(); {
	case err6 == nil && errors.As(err, &absent):
		return nil
	case err6 != nil && !errors.As(err6, &absent):
		n.log(true, fmt.Sprintf("this node cannot send beacons by IPv6: %v", err6))
	}
	return err
}

// sendBeacon calls on every chosen interface.
func (n *network) sendBeacon(data []byte) {
	for _, b := range n.beacons {
		n.figures.datagramsOut.add(len(data))
		b.send(data)
	}
}

// close ends the sockets; the pool is closed before.
func (n *network) close() {
	for _, tcp := range n.tcp {
		tcp.Close()
	}
	for _, udp := range n.udp {
		udp.Close()
	}
	for _, b := range n.beacons {
		b.close()
	}
}

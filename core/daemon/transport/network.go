package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/node"
	"hb/core/trust/pki"
	"hb/netutil/datagram"
	"hb/netutil/stream"
)

// Network holds all of a node's sockets except the local one.
type Network struct {
	env      service.Env
	options  Options
	addr     advertisedAddress
	counters counters

	udp     []*datagram.UDP
	tcp     []net.Listener
	beacons []*beaconSocket // one for each address family; none: neither sends nor hears beacons
	pool    *stream.Pool
	answers *stream.Pool                    // to non-members
	relayed map[netip.AddrPort]*stream.Pool // by relay
	routes  *routes
	relay   *stream.Relay // nil until Start
	tunnels *stream.Calls // those that end here
	guard   *stream.Guard // nil without credentials
	calls   *stream.Calls // for the server that other members call
}

// Start begins to receive, and to track the node's address. Mux serves other members' calls.
func (n *Network) Start(mux *http.ServeMux) {
	n.receive(n.env.Context, n.env.Go)
	n.serveCalls(mux)
	n.env.Go(n.trackAddress)
}

// Addr returns the address that was advertised at the start.
func (n *Network) Addr() netip.AddrPort { return n.addr.initial }

// HasBeacons reports whether beacons are enabled.
func (n *Network) HasBeacons() bool { return n.beacons != nil }

// Flush sends the frames that SendFrame has queued.
func (n *Network) Flush() { n.pool.Flush() }

// Redial replaces the stalled streams to a host that answers again, and those that it relays. It also
// ends the stalled streams that this node relays to it.
func (n *Network) Redial(to netip.AddrPort) {
	n.pool.Redial(to)
	n.relay.Redial(to)
	if relayed := n.relayed[to]; relayed != nil {
		relayed.RedialAll()
	}
}

// Rejections returns how many streams peers have closed right after the handshake.
func (n *Network) Rejections() uint64 { return n.guard.Rejections() }

// refusalsKept is how long a flood of refused connections can keep other addresses out of the log.
const refusalsKept = 10 * time.Minute

// receive starts the goroutines that read the sockets.
func (n *Network) receive(ctx context.Context, spawn func(func())) {
	for _, udp := range n.udp {
		next := udp.Read
		if n.guard == nil {
			next = ownDatagrams(udp)
		}
		spawn(func() { n.read(next, false) })
	}
	for _, b := range n.beacons {
		spawn(func() { b.read(ctx.Done(), func(next func() (datagram.Received, error)) { n.read(next, true) }) })
	}
	for _, tcp := range append(slices.Clone(n.tcp), n.tunnels) {
		told := service.LogOnce{}
		rejected := make(chan refusedStream, 16)
		spawn(func() {
			began := time.Now()
			for r := range rejected {
				if told.Full() && time.Since(began) >= refusalsKept {
					clear(told)
					began = time.Now()
				}
				switch {
				case !told.First(r.from.Addr().String()):
				case r.from.IsValid():
					n.env.Log(true, fmt.Sprintf("refused a connection from %v: %v (the next ones from this address are not logged)", r.from, r.why))
				default:
					n.env.Log(true, r.why.Error())
				}
			}
		})
		reject := func(from netip.AddrPort, why error) {
			if barred := (*stream.Barred)(nil); errors.As(why, &barred) {
				n.options.Offer(node.Knocked{Peer: core.NodeID(barred.Peer)})
			}
			select {
			case rejected <- refusedStream{from, why}:
			default:
			}
		}
		spawn(func() {
			defer close(rejected)
			err := stream.Serve(ctx, tcp, stream.Incoming{
				Guard: n.guard, Calls: n.calls, Guest: n.options.ServeWorker,
				Anonymous: func(ctx context.Context, from netip.AddrPort, conn *tls.Conn) {
					if err := n.options.ServeAnonymous(ctx, from, conn); err != nil && ctx.Err() == nil {
						reject(from, err)
					}
				},
				Deliver: n.deliver, Reject: reject,
			})
			if err != nil && ctx.Err() == nil {
				n.env.Log(true, fmt.Sprintf("the node no longer accepts connections: %v", err))
			}
		})
	}
}

// deliver passes a frame to the loop, and waits for room.
func (n *Network) deliver(a stream.Arrival) bool {
	n.counters.framesIn.add(len(a.Frame))
	return n.options.Deliver(node.Frame{From: a.From, Peer: core.NodeID(a.Peer), Key: a.Key, Data: a.Frame}, a.Done)
}

// refusedStream is an incoming stream that was ended, and why.
type refusedStream struct {
	from netip.AddrPort
	why  error
}

// readPause is the wait after a failed read of a datagram.
const readPause = 20 * time.Millisecond

// read passes datagrams to the loop. It drops those for which there is no room, as the kernel
// would. It returns only when the socket is closed.
func (n *Network) read(next func() (datagram.Received, error), beacon bool) {
	logged := service.LogOnce{}
	for {
		got, err := next()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			if logged.First(err.Error()) {
				n.env.Log(true, fmt.Sprintf("the node cannot read a UDP packet, and keeps trying: %v", err))
			}
			time.Sleep(readPause)
		case got.Refused:
			n.options.Offer(node.Unreachable{To: got.From})
		default:
			n.counters.datagramsIn.add(len(got.Data))
			if !n.options.Offer(node.Datagram{From: got.From, Data: got.Data, Beacon: beacon, Arrived: service.Now()}) {
				n.counters.lost.Add(1)
			}
		}
	}
}

// maxNonMembers is how many non-members are answered at a time. A thousand machines that start
// together are all answered within seconds.
const maxNonMembers = 256

// openPools makes the outgoing side of streams.
func (n *Network) openPools() {
	if n.guard != nil {
		n.guard.Answers = pki.ProtoAnswers
	}
	lost := func(to netip.AddrPort, refused bool) { n.env.Tell(node.StreamLost{To: to, Refused: refused}) }
	n.pool, n.answers = stream.NewPool(n.guard, lost), stream.NewAnswers(n.guard, maxNonMembers, lost)
	n.pool.OnUnreachable(func(at netip.AddrPort) { n.env.Tell(node.Undialled{To: at}) })
	n.pool.OnDial(func(to netip.AddrPort) { n.options.Offer(node.Dialled{To: to}) })
	n.pool.OnStall(func(to netip.AddrPort) { n.options.Offer(node.Stalled{To: to}) })
	n.pool.OnBacklog(n.reportBacklog)
	n.relayed, n.routes = map[netip.AddrPort]*stream.Pool{}, &routes{guard: n.guard, tell: n.env.Tell}
	n.tunnels = stream.NewCalls(&net.TCPAddr{})
	n.pool.ReadAnswers(stream.Incoming{Guard: n.guard, Deliver: n.deliver})
}

func (n *Network) reportBacklog(to netip.AddrPort) { n.options.Offer(node.Backlogged{To: to}) }

// relayPool returns the pool for streams through a relay.
func (n *Network) relayPool(via netip.AddrPort) *stream.Pool {
	pool := n.relayed[via]
	if pool == nil {
		pool = stream.NewRelayed(n.guard, via, func(to netip.AddrPort, _ bool) { n.env.Tell(node.StreamLost{To: to, Via: via}) })
		pool.OnStall(func(to netip.AddrPort) { n.options.Offer(node.Stalled{To: to, Via: via}) })
		pool.OnBacklog(n.reportBacklog)
		n.relayed[via] = pool
	}
	return pool
}

// Bar closes a forgotten member's streams, and rejects new ones.
func (n *Network) Bar(id core.NodeID) {
	if n.guard != nil {
		n.guard.Bar(stream.PeerID(id))
	}
}

// Close sends the queued frames, for at most grace, and closes all sockets.
func (n *Network) Close(grace time.Duration) {
	n.answers.Close(0)
	var closing sync.WaitGroup
	for _, pool := range n.relayed {
		closing.Go(func() { pool.Close(grace) })
	}
	n.pool.Close(grace)
	closing.Wait()
	n.closeSockets()
}

// SendFrame queues a frame; one for a peer leaves with the next flush.
func (n *Network) SendFrame(f node.SendFrame) {
	n.counters.framesOut.add(len(f.Data))
	pool := n.pool
	if f.Stranger {
		pool = n.answers
	}
	if f.Via.IsValid() {
		pool = n.relayPool(f.Via)
	}
	if f.RenewsLock {
		pool.KeepOpen(f.To, f.Key, f.Data)
		pool.ExpectAck(f.To, f.Key)
	}
	if f.Bypass {
		n.pool.Bypass(f.To, f.Key, f.Data)
	}
	if f.Urgent {
		pool.Overtake(f.To, f.Key, f.Data)
	}
	if f.Withdraws != 0 {
		pool.Withdraw(f.To, f.Withdraws)
	}
	switch {
	case f.Bulk:
		pool.SendBulk(f.To, f.Key, f.ID, f.Data)
	case f.Yields:
		pool.QueueYielding(f.To, f.Key, f.ID, f.Data)
		if f.Via.IsValid() {
			pool.Flush()
		}
	case f.Via.IsValid():
		pool.QueueOnce(f.To, f.Key, f.ID, f.Data)
		pool.Flush()
	case f.On.IsValid():
		pool.Answer(f.On, f.To, f.Key, f.Data)
		if f.Stranger {
			pool.Flush()
		}
	case f.Stranger:
		pool.Send(f.To, f.Data)
	default:
		pool.QueueOnce(f.To, f.Key, f.ID, f.Data)
	}
}

// SendDatagram sends a datagram. An error counts as packet loss.
func (n *Network) SendDatagram(to netip.AddrPort, data []byte) {
	if from := n.socketFor(to.Addr()); from != nil {
		n.counters.datagramsOut.add(len(data))
		_ = from.Write(data, to)
	}
}

// socketFor chooses the socket to send from: one that can reach the address's
// kind, if there is a choice.
func (n *Network) socketFor(to netip.Addr) *datagram.UDP {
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

// SendBeacon sends a beacon on every chosen interface.
func (n *Network) SendBeacon(data []byte) {
	for _, b := range n.beacons {
		n.counters.datagramsOut.add(len(data))
		b.send(data)
	}
}

// closeSockets closes the listening sockets.
func (n *Network) closeSockets() {
	for _, tcp := range n.tcp {
		_ = tcp.Close()
	}
	for _, udp := range n.udp {
		_ = udp.Close()
	}
	for _, b := range n.beacons {
		b.close()
	}
}

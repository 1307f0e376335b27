package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"hb/core"
	"hb/core/control"
	"hb/core/daemon/identity"
	"hb/core/daemon/transport"
	"hb/core/daemon/workerlink"
	"hb/core/enroll"
	"hb/core/metric"
	"hb/core/node"
	"hb/core/node/worker"
	"hb/core/trust/pki"
	"hb/netutil/stream"
)

// This file has what differs between the daemon of a member and that of a worker.

// nodeMachine is a *node.Node or a *worker.Worker.
type nodeMachine interface {
	machine
	Secret(key string) ([]byte, *core.Fault)
}

// network is a memberNetwork or a workerNetwork.
type network interface {
	Start(calls *http.ServeMux)
	Addr() netip.AddrPort
	HasBeacons() bool
	Call(context.Context, netip.AddrPort) (net.Conn, error)
	// DialAnonymous opens a connection to HOST:PORT on which TLS has not begun.
	DialAnonymous(context.Context, string) (net.Conn, error)
	Flush()
	Rejections() uint64
	Metrics() []metric.Family
	Close(grace time.Duration)
	// perform carries out an effect, or reports false if it is not for the network.
	perform(node.Effect) bool
}

type memberNetwork struct {
	*transport.Network
	hub *workerlink.Hub
}

// Start also serves workers.
func (n memberNetwork) Start(calls *http.ServeMux) {
	n.hub.Start(calls)
	n.Network.Start(calls)
}

// DialAnonymous connects directly: a member uses no proxy.
func (memberNetwork) DialAnonymous(ctx context.Context, addr string) (net.Conn, error) {
	return stream.Dial(ctx, addr)
}

// Metrics adds those of the hub.
func (n memberNetwork) Metrics() []metric.Family {
	tunnels := metric.Gauge("hb_worker_tunnels", "Connections of workers that this member passes on to another.", float64(n.hub.Tunnels()))
	return append(n.Network.Metrics(), tunnels)
}

func (n memberNetwork) perform(f node.Effect) bool {
	switch f := f.(type) {
	case node.SendDatagram:
		n.SendDatagram(f.To, f.Data)
	case node.SendBeacon:
		n.SendBeacon(f.Data)
	case node.SendFrame:
		n.SendFrame(f)
	case node.Redial:
		n.Redial(f.To)
	case node.ReturnCall:
		n.ReturnCall(f)
	case node.SetRoute:
		n.SetRoute(f)
	case node.Bar:
		n.Bar(f.Node)
	case node.SendToWorker:
		n.hub.Send(f)
	case node.PauseWorker:
		n.hub.Pause(f)
	case node.DisconnectWorker:
		n.hub.Disconnect(f)
	default:
		return false
	}
	return true
}

// A workerNetwork has no address, sends at once, and ends with the daemon's context.
type workerNetwork struct{ *workerlink.Uplink }

func (workerNetwork) Addr() netip.AddrPort { return netip.AddrPort{} }
func (workerNetwork) HasBeacons() bool     { return false }
func (workerNetwork) Flush()               {}
func (workerNetwork) Rejections() uint64   { return 0 }
func (workerNetwork) Close(time.Duration)  {}

func (n workerNetwork) perform(f node.Effect) bool {
	switch f := f.(type) {
	case node.SendFrame:
		n.SendFrame(f)
	case node.SetContacts:
		n.SetContacts(f)
	case node.AnswerCall:
		n.AnswerCall(f)
	default:
		return false
	}
	return true
}

// openNetwork opens the network, unless the certificate is not valid yet.
func (d *daemon) openNetwork() *core.Fault {
	if fault := d.credentials.CheckClock(time.Now()); fault != nil {
		return fault
	}
	deliver := func(ev node.Event, done func()) bool { return d.queue.put(input{ev: ev, done: done}) }
	if d.credentials.IsWorker() {
		proxies, err := enroll.FindProxies(d.options.Config.Cluster.Proxy, d.options.Config.Node.Data)
		if err != nil {
			d.logger.line(true, err.Error())
		}
		d.seeds.SetProxy(proxies.Use)
		o := workerlink.UplinkOptions{Proxy: proxies.Use, SeedName: d.seeds.Name}
		d.network = workerNetwork{workerlink.NewUplink(d.env(), d.credentials.Guard(), deliver, o)}
		return nil
	}
	hub := workerlink.NewHub(d.env(), deliver)
	n, fault := transport.Open(d.env(), transport.Options{
		Config: d.options.Config, Bind: addresses(d.options.Config.Node.Bind...), Seeds: d.seeds, Guard: d.credentials.Guard(), Slack: d.slack.get,
		ServeAnonymous: identity.NewJoinServer(d.env(), d.options.Version).Serve, ServeWorker: hub.Serve,
		Offer: d.queue.offer, Deliver: deliver,
	})
	if fault == nil {
		d.network = memberNetwork{n, hub}
	}
	return fault
}

// callWorker opens a connection for HTTP to a worker.
func (d *daemon) callWorker(ctx context.Context, id core.NodeID) (net.Conn, error) {
	if n, ok := d.network.(memberNetwork); ok {
		return n.hub.Call(ctx, id)
	}
	return nil, worker.Denied()
}

// newMachine returns the state machine for the role in the node's certificate.
func (d *daemon) newMachine(o node.Options, from node.Restored) nodeMachine {
	if !d.credentials.IsWorker() {
		return node.New(o, from)
	}
	id := d.credentials.Current().Identity
	if o.Name != id.Name {
		d.logger.line(true, fmt.Sprintf("the name %s is ignored: a worker keeps the name with which it has joined, %s; to rename it, run hb leave here, and join again", o.Name, id.Name))
	}
	o.Name = id.Name
	_, kept, _ := pki.KeptToken(d.options.Config.Node.Data)
	return worker.New(worker.Options{Options: o, ID: id.Node, Cluster: id.Cluster, CanRejoin: kept, Ephemeral: d.options.Ephemeral, IdleExit: d.options.IdleExit}, from)
}

// localAPI returns the handler of the local socket.
func (d *daemon) localAPI() http.Handler {
	if d.credentials.IsWorker() {
		return control.NewWorkerServer(d)
	}
	return control.NewServer(d)
}

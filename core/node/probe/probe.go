package probe

import (
	"fmt"
	"net/netip"

	"hb/core"
	"hb/core/links/linkprobe"
	"hb/core/membership"
	"hb/core/node/cluster"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// SendDatagram sends a packet to a member at an address, or to any node there if id is 0.
	SendDatagram(to netip.AddrPort, id core.NodeID, data []byte)
	// SendEcho sends a frame on a stream of its own to the node at an address.
	SendEcho(to netip.AddrPort, e *wire.Envelope)
	// Reach has other members ping a target. The node passes each result to Part.Reached.
	Reach(membership.Reach)
}

// A Part runs the probes of a node.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	host    Host

	prober   *linkprobe.Machine
	stepper  part.Stepper[linkprobe.Event, linkprobe.Effect]
	meshJobs []*meshJob
}

// New returns the part. Sealed reports whether the node seals its datagrams.
func New(env part.Env, host Host, sealed bool) *Part {
	o := linkprobe.Options{Self: env.View.ID(), Instance: env.View.Self().Instance}
	if sealed {
		o.Overhead = seal.Overhead
	}
	p := &Part{view: env.View, out: env.Out, clients: env.Clients, host: host, prober: linkprobe.New(o)}
	p.stepper = part.NewStepper(p.prober.Step, p.performProber)
	return p
}

// Advance sends the probes that are due.
func (p *Part) Advance() {
	if p.view.Now() >= p.prober.Next() {
		p.stepper.Do(p.view.Now(), linkprobe.Tick{})
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant { return p.prober.Next() }

// LastContact returns when a datagram last came from a member, if one ever did.
func (p *Part) LastContact(id core.NodeID) (core.Instant, bool) { return p.prober.Contacts.Last(id) }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forProbe()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forProbe() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Target:
		p.handleTarget(id, q)
	case Mesh:
		p.handleMeshRequest(id, q)
	default:
		panic(fmt.Sprintf("probe: no handler for %T", q))
	}
}

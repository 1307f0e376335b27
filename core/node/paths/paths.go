// Package paths chooses the path of the streams to each member, and keeps watch streams open.
package paths

import (
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/links/route"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/part"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// SendVia sends a frame to a member through a relay, or directly if relay is 0.
	SendVia(to, relay core.NodeID, e *wire.Envelope)
	// SendDatagram sends a packet to a member at an address.
	SendDatagram(to netip.AddrPort, id core.NodeID, data []byte)
	// SetRoute has the driver's own calls to an address go through via, or directly if
	// via is the zero value.
	SetRoute(to, via netip.AddrPort)
	// ReturnCall opens a connection to a member that cannot open one for its call.
	ReturnCall(to netip.AddrPort, call uint64)

	// DatagramRTT returns the round-trip time of datagrams to a member, or a negative
	// one if it is unknown.
	DatagramRTT(member.Row) time.Duration
	// IsMember reports whether a node has the rights of a member.
	IsMember(core.NodeID) bool
	// AwaitsLog reports whether this node has only just joined, and not read the log yet.
	AwaitsLog() bool
	// Load returns this machine's load.
	Load() core.Load

	// Switched reports that the streams to a member take another path now.
	Switched(core.NodeID)
	// LinksChanged reports that BrokenLinks may return something else now.
	LinksChanged()
	// Heard reports that a start of a member has answered a probe.
	Heard(core.NodeID, core.Instance)
	// Reported passes on what a member's probe has told this leader.
	Reported(from core.NodeID, load core.Load, applied uint64, broken []*wire.BrokenLink)
}

// A Part drives a node's route machine and its watch streams.
type Part struct {
	view cluster.View
	host Host

	routes    *route.Machine
	routings  part.Stepper[route.Event, route.Effect]
	watched   []core.NodeID // as the route machine was last told
	roundTrip time.Duration
	wards     wards
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	n := &Part{view: env.View, host: host}
	n.routes = n.newRoutes()
	n.routings = part.NewStepper(n.routes.Step, n.carryRoute)
	return n
}

func (n *Part) step(ev route.Event) { n.routings.Do(n.view.Now(), ev) }

// Advance sends the probes that are due.
func (n *Part) Advance() {
	if n.view.Now() >= n.routes.Next() {
		n.step(route.Tick{})
	}
}

// Next returns when Advance and AdvanceWatches must be called.
func (n *Part) Next() core.Instant { return core.Earlier(n.routes.Next(), n.nextWards()) }

// Deposed stops expecting the datagrams that members send to a leader.
func (n *Part) Deposed() { n.routes.ExpectNothing(n.view.Now()) }

// Use notes that a frame goes to a member now, and returns its relay, or 0.
func (n *Part) Use(id core.NodeID) core.NodeID { return n.routes.Use(n.view.Now(), id) }

// Via returns the relay to a member, or 0 if the path is direct.
func (n *Part) Via(id core.NodeID) core.NodeID { return n.routes.Via(id) }

// Down returns for how long no path has reached a member, or 0 if one does.
func (n *Part) Down(id core.NodeID) time.Duration { return n.routes.Unreachable(n.view.Now(), id) }

// Bypassed is [route.Machine.Bypassed] at the time of the step.
func (n *Part) Bypassed(id core.NodeID) bool { return n.routes.Bypassed(n.view.Now(), id) }

// Confirmed is [route.Machine.Confirmed] at the time of the step.
func (n *Part) Confirmed(id core.NodeID) bool { return n.routes.Confirmed(n.view.Now(), id) }

// Changing is [route.Machine.Changing] at the time of the step.
func (n *Part) Changing(id core.NodeID) bool { return n.routes.Changing(n.view.Now(), id) }

// ExpectDatagram is [route.Machine.ExpectDatagram] at the time of the step.
func (n *Part) ExpectDatagram(id core.NodeID) bool { return n.routes.ExpectDatagram(n.view.Now(), id) }

// GotDatagram notes that a member's datagrams arrive.
func (n *Part) GotDatagram(id core.NodeID) { n.routes.GotDatagram(n.view.Now(), id) }

// RTT returns the round-trip time of the streams to a member.
func (n *Part) RTT(id core.NodeID) time.Duration { return n.routes.RTT(id) }

// RoundTrip returns the round-trip time to the leader or to a majority of the voters,
// whichever was longer at the last MeasureRoundTrip.
func (n *Part) RoundTrip() time.Duration { return n.roundTrip }

// MeasureRoundTrip updates RoundTrip, and returns the round-trip time to a majority of the voters.
func (n *Part) MeasureRoundTrip() time.Duration {
	quorum := min(n.quorumRTT(), longestRTT)
	n.roundTrip = min(max(quorum, n.routes.RTT(n.view.Leader().ID)), longestRTT)
	return quorum
}

// WatchLinks chooses the links that this node probes while they are idle. A leader also
// probes those to the newcomers that do not answer its datagrams.
func (n *Part) WatchLinks(newcomers []core.NodeID) {
	if watched := n.linksToWatch(newcomers); !slices.Equal(watched, n.watched) {
		n.watched = watched
		n.step(route.Watch{Peers: watched})
	}
}

// Dialled notes that the host at an address has accepted a connection.
func (n *Part) Dialled(to netip.AddrPort) {
	if row, ok := n.MemberAt(to); ok {
		n.step(route.Dialled{Peer: row.ID})
	}
}

// Calling notes that the driver opens a call to an address, so the path there matters.
func (n *Part) Calling(to netip.AddrPort) {
	if row, ok := n.MemberAt(to); ok {
		n.Use(row.ID)
	}
}

// HandlePosition reports whether m answers the question that stands in for a probe of an
// older member, and takes it if so.
func (n *Part) HandlePosition(from core.NodeID, m *wire.Position) bool {
	if m.Nonce&pathNonce == 0 {
		return false
	}
	n.step(route.Answered{Peer: from, Nonce: m.Nonce &^ pathNonce})
	return true
}

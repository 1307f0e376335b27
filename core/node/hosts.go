package node

import (
	"net/netip"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/membership"
	"hb/core/tasks/dispatch"
	"hb/core/wire"
)

// This file implements the Host interface of each part. It is the only way from one
// part to another.

type commitHost struct{ n *Node }

func (h commitHost) StepLog(ev replog.Event) { h.n.replogStep(ev) }
func (h commitHost) NoQuorum() *core.Fault   { return h.n.noQuorum() }

func (h commitHost) MayPropose(from core.NodeID, c *wire.Command) bool {
	return h.n.has(from, commandRight(from, c))
}

func (h commitHost) Screen(c *wire.Command) {
	switch c.Body.(type) {
	case *wire.Command_Admit:
		h.n.admission.Screen(c)
	case *wire.Command_Forget:
		h.n.screenForget(c)
	default:
		h.n.commit.Enqueue(c)
	}
}

func (h commitHost) WithGrants(commands []*wire.Command) []*wire.Command {
	return h.n.withGrants(commands)
}

func (h commitHost) Dropped(commands []*wire.Command) {
	for _, c := range commands {
		delete(h.n.losing, core.NodeID(c.GetForget().GetNode()))
	}
	h.n.dispatches.Do(h.n.now, dispatch.Dropped{Commands: commands})
}

func (h commitHost) SeeksRelay() bool {
	n := h.n
	leader := n.leader().ID
	row, known := n.membership.Table().Get(leader)
	return known && leader != n.self.ID && row.Living() && n.routes.Changing(n.now, leader)
}

type keysHost struct{ n *Node }

func (h keysHost) StartGrant(g *wire.Grant) { h.n.granted(g) }

func (h keysHost) FetchLog(from core.NodeID, commit uint64) {
	h.n.replogStep(replog.Heard{Node: from, Commit: commit})
}

type admissionHost struct{ n *Node }

func (h admissionHost) SaveCertificate(der []byte) { h.n.put(SaveCertificate{Certificate: der}) }

type probeHost struct{ n *Node }

func (h probeHost) Reach(ev membership.Reach) { h.n.memberships.Do(h.n.now, ev) }

func (h probeHost) SendDatagram(to netip.AddrPort, id core.NodeID, data []byte) {
	h.n.sendDatagram(to, id, false, data)
}

func (h probeHost) SendEcho(to netip.AddrPort, e *wire.Envelope) {
	h.n.envelope(SendFrame{To: to, Stranger: true}, e)
}

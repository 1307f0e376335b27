package work

import (
	"hb/core"
	"hb/core/node/cluster"
	"hb/core/wire"
)

// agentHost is the AgentHost of a member, which may itself be the leader.
type agentHost struct{ p *Part }

func (h agentHost) Now() core.Instant           { return h.p.view.Now() }
func (h agentHost) Started() core.Instant       { return h.p.view.Self().Started }
func (h agentHost) WallAt(t core.Instant) int64 { return h.p.view.WallAt(t) }
func (h agentHost) Log(warn bool, text string)  { h.p.out.Log(warn, text) }
func (h agentHost) Ending() bool                { return h.p.host.Leaving() || h.p.host.Stopping() }

func (h agentHost) ToLeader(e *wire.Envelope) {
	p, self := h.p, h.p.view.Self()
	switch body := e.Body.(type) {
	case *wire.Envelope_LeaseAsk:
		p.host.AskLease(body.LeaseAsk)
	case *wire.Envelope_Done:
		body.Done = &wire.Done{Task: body.Done.Task, Fence: body.Done.Fence, Result: p.view.Ledger().Tellable(body.Done.Result)}
		cluster.ToLeader(p.view, p.out, e, func() { p.HandleDone(self.ID, body.Done) })
	case *wire.Envelope_Refused:
		cluster.ToLeader(p.view, p.out, e, func() { p.HandleRefused(self.ID, body.Refused) })
	case *wire.Envelope_Running:
		cluster.ToLeader(p.view, p.out, e, func() { p.HandleRunning(self.ID, self.Instance, body.Running) })
	}
}

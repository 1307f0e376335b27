package work

import (
	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// carryRunner carries out one effect of the runner.
func (n *Part) carryRunner(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal, runner.Order, runner.Fetch:
		n.host.Perform(f)
	case runner.AskLease:
		n.host.AskLease(&wire.LeaseAsk{Id: f.ID, Fences: rawFences(f.Fences)})
	case runner.Note:
		n.out.Log(f.Warn, f.Text)
	case runner.Report:
		done := &wire.Done{Task: f.Done.Task, Fence: f.Done.Fence, Result: n.view.Ledger().Tellable(f.Done.Result)}
		cluster.ToLeader(n.view, n.out, &wire.Envelope{Body: &wire.Envelope_Done{Done: done}}, func() { n.HandleDone(n.view.ID(), done) })
	case runner.Refuse:
		cluster.ToLeader(n.view, n.out, &wire.Envelope{Body: &wire.Envelope_Refused{Refused: f.Refused}}, func() { n.HandleRefused(n.view.ID(), f.Refused) })
	case runner.Held:
		r := &wire.Running{Fences: rawFences(f.Fences), Waiting: rawFences(f.Waiting)}
		for _, b := range f.Begun {
			since := b.Nanos
			if since == 0 && b.At != core.Never {
				since = n.view.WallAt(b.At)
			}
			r.Begun, r.BegunNanos = append(r.Begun, uint64(b.Fence)), append(r.BegunNanos, since)
		}
		cluster.ToLeader(n.view, n.out, &wire.Envelope{Body: &wire.Envelope_Running{Running: r}}, func() { n.HandleRunning(n.view.ID(), n.view.Self().Instance, r) })
	default:
		panic(fmt.Sprintf("node: no way to carry out %T", f))
	}
}

func (n *Part) HandleGrant(g *wire.Grant) {
	if n.host.Leaving() || n.host.Stopping() {
		return // the leader asks again elsewhere once this node is down
	}
	n.StepRunner(runner.Granted{Grant: g, Uptime: n.view.Now().Sub(n.view.Self().Started)})
}

func (n *Part) HandleKill(k *wire.Kill) { n.StepRunner(runner.Killed{Kill: k}) }

func (n *Part) HandleDoneAck(f core.Fence) { n.StepRunner(runner.Acked{Fence: f}) }

// Applied tells the runner here that its report has arrived.
func (n *Part) Applied(o *ledger.Outcome) {
	f, ok := o.Command.Body.(*wire.Command_Finish)
	if !ok || o.Task == nil {
		return
	}
	for _, a := range o.Task.Attempts {
		if a.Fence == f.Finish.Fence && core.NodeID(a.Node) == n.view.ID() {
			n.StepRunner(runner.Acked{Fence: core.Fence(a.Fence)})
		}
	}
}

func rawFences(fences []core.Fence) []uint64 {
	raw := make([]uint64, len(fences))
	for i, f := range fences {
		raw[i] = uint64(f)
	}
	return raw
}

func fencesOf(raw []uint64) []core.Fence {
	fences := make([]core.Fence, len(raw))
	for i, f := range raw {
		fences[i] = core.Fence(f)
	}
	return fences
}

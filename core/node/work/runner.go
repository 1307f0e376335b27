package work

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// StepRunner passes an event to the runner.
func (p *Part) StepRunner(ev runner.Event) { p.runnerStepper.Do(p.view.Now(), ev) }

// performRunner performs one effect of the runner.
func (p *Part) performRunner(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal, runner.Order, runner.Fetch:
		p.host.Perform(f)
	case runner.AskLease:
		p.host.AskLease(&wire.LeaseAsk{Id: f.ID, Fences: fencesToWire(f.Fences)})
	case runner.Note:
		p.out.Log(f.Warn, f.Text)
	case runner.Report:
		done := &wire.Done{Task: f.Done.Task, Fence: f.Done.Fence, Result: p.view.Ledger().Tellable(f.Done.Result)}
		cluster.ToLeader(p.view, p.out, &wire.Envelope{Body: &wire.Envelope_Done{Done: done}},
			func() { p.HandleDone(p.view.ID(), done) })
	case runner.Refuse:
		cluster.ToLeader(p.view, p.out, &wire.Envelope{Body: &wire.Envelope_Refused{Refused: f.Refused}},
			func() { p.HandleRefused(p.view.ID(), f.Refused) })
	case runner.Held:
		p.sendRunning(f)
	default:
		panic(fmt.Sprintf("work: unknown effect %T", f))
	}
}

// sendRunning sends the list of this node's attempts to the leader, with their start times
// as Unix times.
func (p *Part) sendRunning(held runner.Held) {
	r := &wire.Running{Fences: fencesToWire(held.Fences), Waiting: fencesToWire(held.Waiting)}
	for _, b := range held.Begun {
		since := b.Nanos
		if since == 0 && b.At != core.Never {
			since = p.view.WallAt(b.At)
		}
		r.Begun, r.BegunNanos = append(r.Begun, uint64(b.Fence)), append(r.BegunNanos, since)
	}
	cluster.ToLeader(p.view, p.out, &wire.Envelope{Body: &wire.Envelope_Running{Running: r}},
		func() { p.HandleRunning(p.view.ID(), p.view.Self().Instance, r) })
}

// AdvanceRunner ticks the runner if it is due.
func (p *Part) AdvanceRunner() {
	if p.view.Now() >= p.runner.Next() {
		p.StepRunner(runner.Tick{})
	}
}

// staleFor is how long after a pause a grant may be one that has waited in a socket.
const staleFor = time.Second

// Resumed tells the part that the node has stood still for so long that the leader may have
// closed its grants, and told a user that a task is cancelled. The node starts none of them.
func (p *Part) Resumed() {
	p.staleUntil = p.view.Now().Add(staleFor)
	p.StepRunner(runner.Resumed{})
}

// HandleGrant passes a grant to the runner. A node that is leaving or stopping ignores it:
// the leader places the task elsewhere once the node is down. So does one that has just
// resumed: the leader repeats the grants that are still open.
func (p *Part) HandleGrant(g *wire.Grant) {
	if p.host.Leaving() || p.host.Stopping() || p.view.Now() < p.staleUntil {
		return
	}
	p.StepRunner(runner.Granted{Grant: g, Uptime: p.view.Now().Sub(p.view.Self().Started)})
}

// HandleKill passes the leader's order to end an attempt to the runner.
func (p *Part) HandleKill(k *wire.Kill) { p.StepRunner(runner.Killed{Kill: k}) }

// HandleLeaseGiven extends the leases that the leader has renewed in answer to AskLease.
func (p *Part) HandleLeaseGiven(given *wire.LeaseGiven) {
	p.StepRunner(runner.Leased{ID: given.Id, Fences: fencesFromWire(given.Fences)})
}

// Busy reports whether this node has attempts that a shutdown can wait for.
func (p *Part) Busy() bool { return p.runner.Busy() }

// HasAttempts reports whether the runner holds any grant.
func (p *Part) HasAttempts() bool { return len(p.runner.Fences()) > 0 }

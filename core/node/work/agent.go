package work

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/part"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// staleFor is how long after a pause a grant may be one that has waited in a socket.
const staleFor = time.Second

// AgentHost is what an Agent needs of the member or worker that it runs on.
type AgentHost interface {
	// Now returns the time of the current step, and Started that of the first.
	Now() core.Instant
	Started() core.Instant
	// WallAt converts an instant to Unix time in nanoseconds.
	WallAt(core.Instant) int64
	// ToLeader sends a Running, Done, Refused or LeaseAsk to the leader. It may be lost.
	ToLeader(*wire.Envelope)
	// Log writes a line for the operator.
	Log(warn bool, text string)
	// Ending reports whether the node is leaving or stopping.
	Ending() bool
}

// An Agent connects a runner to the leader. It needs no ledger, so members and workers share it.
type Agent struct {
	host       AgentHost
	toDriver   func(runner.Effect)
	runner     *runner.Machine
	stepper    part.Stepper[runner.Event, runner.Effect]
	staleUntil core.Instant // see Resumed
	linger     linger
}

// NewAgent returns an Agent that drives r. The effects that need a disk or a process go to toDriver.
func NewAgent(host AgentHost, toDriver func(runner.Effect), r *runner.Machine) *Agent {
	a := &Agent{host: host, toDriver: toDriver, runner: r}
	a.stepper = part.NewStepper(r.Step, a.perform)
	return a
}

// StepRunner passes an event to the runner.
func (a *Agent) StepRunner(ev runner.Event) { a.stepper.Do(a.host.Now(), ev) }

func (a *Agent) perform(f runner.Effect) {
	switch f := f.(type) {
	case runner.Journal, runner.Start, runner.Order, runner.Fetch, runner.SendResults, runner.AbortResults:
		a.toDriver(f)
	case runner.Note:
		a.host.Log(f.Warn, f.Text)
	case runner.AskLease:
		a.host.ToLeader(&wire.Envelope{Body: &wire.Envelope_LeaseAsk{LeaseAsk: &wire.LeaseAsk{Id: f.ID, Fences: fencesToWire(f.Fences)}}})
	case runner.Report:
		a.linger.attemptEnded(a.host.Now())
		a.host.ToLeader(&wire.Envelope{Body: &wire.Envelope_Done{Done: f.Done}})
	case runner.Refuse:
		a.host.ToLeader(&wire.Envelope{Body: &wire.Envelope_Refused{Refused: f.Refused}})
	case runner.Held:
		a.sendRunning(f)
	default:
		panic(fmt.Sprintf("work: unknown effect %T", f))
	}
}

// sendRunning sends the list of this node's attempts to the leader, with their start times
// as Unix times.
func (a *Agent) sendRunning(held runner.Held) {
	r := &wire.Running{Fences: fencesToWire(held.Fences), Waiting: fencesToWire(held.Waiting)}
	r.Stopping, r.Ended = held.Stopping, fencesToWire(held.Ended)
	r.Sending, r.Failed = fencesToWire(held.Sending), fencesToWire(held.Failed)
	r.ShortOfMemory = fencesToWire(held.ShortOfMemory)
	r.Memory = held.Memory
	r.Disk = held.Disk
	for _, b := range held.Begun {
		since := b.Nanos
		if since == 0 && b.At != core.Never {
			since = a.host.WallAt(b.At)
		}
		r.Begun, r.BegunNanos = append(r.Begun, uint64(b.Fence)), append(r.BegunNanos, since)
	}
	a.host.ToLeader(&wire.Envelope{Body: &wire.Envelope_Running{Running: r}})
}

// AdvanceRunner ticks the runner if it is due.
func (a *Agent) AdvanceRunner() {
	if a.host.Now() >= a.runner.Next() {
		a.StepRunner(runner.Tick{})
	}
}

// Resumed tells the agent that the node has stood still for so long that the leader may have
// closed its grants, and told a user that a task is cancelled. The node starts none of them.
func (a *Agent) Resumed() {
	a.staleUntil = a.host.Now().Add(staleFor)
	a.StepRunner(runner.Resumed{})
}

// HandleGrant passes a grant to the runner. A node that is leaving or stopping ignores it:
// the leader places the task elsewhere once the node is down. So does one that has just
// resumed: the leader repeats the grants that are still open.
func (a *Agent) HandleGrant(g *wire.Grant) {
	if a.host.Ending() || a.host.Now() < a.staleUntil {
		a.StepRunner(runner.Ignored{})
		return
	}
	a.StepRunner(runner.Granted{Grant: g, Uptime: a.host.Now().Sub(a.host.Started())})
}

// HandleKill passes the leader's order to end an attempt to the runner.
func (a *Agent) HandleKill(k *wire.Kill) { a.StepRunner(runner.Killed{Kill: k}) }

// HandleLeaseGiven extends the leases that the leader has renewed in answer to AskLease.
func (a *Agent) HandleLeaseGiven(given *wire.LeaseGiven) {
	a.StepRunner(runner.Leased{ID: given.Id, Fences: fencesFromWire(given.Fences)})
}

// Busy reports whether this node has attempts that a shutdown can wait for.
func (a *Agent) Busy() bool { return a.runner.Busy() }

// Unsynced reports whether a write to the runner's journal is not yet on the disk.
func (a *Agent) Unsynced() bool { return a.runner.Unsynced() }

// HasAttempts reports whether the runner holds any grant.
func (a *Agent) HasAttempts() bool { return len(a.runner.Fences()) > 0 }

// HoldsOnly reports whether the runner holds this grant, and no other.
func (a *Agent) HoldsOnly(f core.Fence) bool { return slices.Equal(a.runner.Fences(), []core.Fence{f}) }

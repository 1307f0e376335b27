package work

import (
	"fmt"
	"maps"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch"
	"hb/core/tasks/runner"
	"hb/core/wire"
)

// StepDispatcher passes an event to the dispatcher.
func (p *Part) StepDispatcher(ev dispatch.Event) { p.dispatcherStepper.Do(p.view.Now(), ev) }

// performDispatcher performs one effect of the dispatcher.
func (p *Part) performDispatcher(f dispatch.Effect) {
	switch f := f.(type) {
	case dispatch.Propose:
		if p.view.Leading() {
			p.commit.Decide(f.Command, nil)
		}
	case dispatch.Grant:
		if f.Node == p.view.ID() {
			p.HandleGrant(f.Grant)
			return
		}
		p.out.Send(f.Node, &wire.Envelope{Body: &wire.Envelope_Grant{Grant: f.Grant}})
	case dispatch.Kill:
		if f.Node == p.view.ID() {
			p.HandleKill(f.Kill)
			return
		}
		p.out.Send(f.Node, &wire.Envelope{Body: &wire.Envelope_Kill{Kill: f.Kill}})
	case dispatch.Start:
		p.host.Started(f)
	default:
		panic(fmt.Sprintf("work: unknown effect %T", f))
	}
}

// Led starts placing tasks.
func (p *Part) Led() {
	p.isPlacing = true
	p.StepDispatcher(dispatch.Led{})
	for _, id := range slices.Sorted(maps.Keys(p.early)) {
		p.StepDispatcher(p.early[id])
	}
	clear(p.early)
	p.StepRunner(runner.NewLeader{})
}

// Deposed stops placing tasks.
func (p *Part) Deposed() {
	p.isPlacing = false
	p.StepDispatcher(dispatch.Deposed{})
}

// EntryApplied passes the outcomes of one entry to the dispatcher.
func (p *Part) EntryApplied(outcomes []ledger.Outcome) {
	p.StepDispatcher(dispatch.Applied{Outcomes: outcomes})
}

// AdvanceDispatcher ticks the dispatcher if it is due, unless that would begin a slice of long work.
func (p *Part) AdvanceDispatcher() {
	if p.view.Now() >= p.dispatcher.Next() && !p.dispatcher.Behind() {
		p.StepDispatcher(dispatch.Tick{})
	}
}

// ContinueDispatcher lets the dispatcher do the next slice of long work, if it has any. The node calls
// it only for a Tick, so that no other event waits for a slice.
func (p *Part) ContinueDispatcher() {
	if p.dispatcher.Behind() {
		p.StepDispatcher(dispatch.Tick{})
	}
}

// WithGrants returns the commands of an entry, each submit followed by its grant if the
// dispatcher can place the task at once. Such a task starts after a single commit.
func (p *Part) WithGrants(commands []*wire.Command) []*wire.Command {
	all := make([]*wire.Command, 0, 2*len(commands))
	for _, c := range commands {
		all = append(all, c)
		if body, ok := c.Body.(*wire.Command_Submit); ok && p.view.Leading() {
			if assign, ok := p.dispatcher.PlanFor(p.view.Now(), body.Submit); ok {
				all = append(all, assign)
			}
		}
	}
	return all
}

// HandleRefused passes a runner's refusal of a grant to the dispatcher.
func (p *Part) HandleRefused(from core.NodeID, r *wire.Refused) {
	if len(r.Task) != len(core.TaskID{}) {
		return
	}
	refused := dispatch.Refused{Node: from, Task: core.TaskID(r.Task), Fence: core.Fence(r.Fence), Reason: r.Reason, NoRoom: r.NoRoom}
	for _, id := range r.Awaits {
		refused.Awaits = append(refused.Awaits, core.NodeID(id))
	}
	p.StepDispatcher(refused)
}

// HandleRunning passes a runner's list of its attempts to the dispatcher.
func (p *Part) HandleRunning(from core.NodeID, instance core.Instance, r *wire.Running) {
	held := dispatch.Held{
		Node: from, Instance: instance, Memory: r.Memory, Disk: r.Disk,
		Fences: fencesFromWire(r.Fences), Waiting: fencesFromWire(r.Waiting), ShortOfMemory: fencesFromWire(r.ShortOfMemory), Begun: startTimes(r.Begun, r.BegunNanos),
		Stopping: r.Stopping, Ended: fencesFromWire(r.Ended), Sending: fencesFromWire(r.Sending), Failed: fencesFromWire(r.Failed),
	}
	if p.isPlacing {
		p.StepDispatcher(held)
	} else if p.view.Leader().ID == p.view.ID() {
		p.early[from] = held
	}
}

// AsksOnlyToStart reports whether ask is only for permits of hb exec. These need no confirmation that
// this node leads, because its successor assumes that it has given them.
func (p *Part) AsksOnlyToStart(ask *wire.LeaseAsk) bool {
	for _, f := range ask.Fences {
		t, _ := p.view.Ledger().OpenGrant(core.Fence(f))
		if !t.GetSpec().GetExec() {
			return false
		}
	}
	return len(ask.Fences) > 0 && len(ask.Locks)+len(ask.Ready) == 0
}

// RenewLeases renews those of a member's attempts whose grants are open, and returns their
// fences. Unless AsksOnlyToStart, the caller must have confirmed that this node leads after it
// received ask.
func (p *Part) RenewLeases(from core.NodeID, ask *wire.LeaseAsk) (fences []uint64) {
	for _, f := range ask.Fences {
		if p.dispatcher.Renew(p.view.Now(), from, core.Fence(f)) {
			fences = append(fences, f)
		}
	}
	return fences
}

// MustFollowKill reports whether the lease of an attempt must not overtake the frames before it.
func (p *Part) MustFollowKill(fence uint64) bool {
	return p.dispatcher.MustFollowKill(core.Fence(fence))
}

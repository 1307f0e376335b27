package grants

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// repeat tells the runner what the ledger wants of it. If the log says that the machine is gone, it takes
// the grant back instead.
func (tr *Tracker) repeat(now core.Instant, g *Grant) {
	if g.Host == nil || !g.Host.IsUp() {
		tr.takeFromAbsent(now, g)
		return
	}
	kill := g.mustEnd()
	if g.held && !kill {
		tr.wakeAt(g, core.Never)
		return
	}
	if !kill && tr.startsLast(now, g) {
		tr.wakeAt(g, g.Granted.Add(ownStartDelay))
		return
	}
	tr.wakeAt(g, now.Add(Resend+tr.opt.Overload.Slack()))
	delivery := &tr.runnerOf(g.Host).delivery
	if !kill && !g.recalled && delivery.mayBeQueued(g) {
		return
	}
	g.sent = now
	delivery.newest = max(delivery.newest, g.Fence)
	if kill {
		tr.sendKill(g)
		return
	}
	tr.sendGrant(now, g)
}

// sendGrant tells a runner to run an attempt, unless the attempt is over or was asked back.
func (tr *Tracker) sendGrant(now core.Instant, g *Grant) {
	if tr.isFinishing(g.Fence) {
		return // on a thin link, more copies would delay the entry that closes it
	}
	t, ok := tr.opt.Ledger().OpenGrant(g.Fence)
	if !ok {
		return // its end has just been applied, and the news is on its way here
	}
	if g.recalled && !g.Started {
		if !g.late { // otherwise checkStart asks for it
			tr.recall(g) // the refusal may be lost
		}
		return
	}
	open := ledger.OpenAttempt(t)
	if g.lacksPermit() && core.Instance(open.Instance) != g.Host.Instance {
		tr.takeBack(now, g, "its node restarted", true)
		return
	}
	spec, key := ledger.WithoutLease(t, specOf(t))
	tr.opt.Emit(Send{g.node, &wire.Grant{
		Task:          g.Task[:],
		Attempt:       open.N,
		Fence:         uint64(g.Fence),
		Spec:          ledger.SpecFor(spec, g.Host.Row.Row),
		Instance:      open.Instance,
		Has:           open.Has,
		AgeNanos:      int64(now.Sub(g.Granted)),
		Reserve:       g.Extra,
		LocalKey:      key,
		DirectoryOf:   tr.opt.Ledger().DirectoryOf(t),
		RoomElsewhere: tr.opt.RoomElsewhere(now, g.Run),
		Crowded:       task.NeedsRoom(g.Spec, g.Payload) && tr.opt.Crowded(g.Spec, core.NodeID(t.Target)),
	}})
}

// specOf returns what the runner of an attempt is told to do. The process of an element learns its number.
func specOf(t *wire.Task) *wire.Spec {
	if t.N == 0 && len(t.Spec.Avoid) == 0 {
		return t.Spec
	}
	spec := proto.CloneOf(ledger.StepSpec(t))
	spec.Avoid = nil // it is for the leader alone
	spec.LineWeights = nil
	spec.LineSizes = nil
	if t.N == 0 {
		return spec
	}
	spec.Exclusive = spec.AttemptKey()
	spec.Env = append(spec.Env, fmt.Sprintf("%s=%d", ledger.EnvArrayIndex, t.N), ledger.EnvArrayID+"="+core.TaskID(t.Parent).String())
	return spec
}

// mustEnd reports whether a cancellation, or a drain of its host, ends the attempt.
func (g *Grant) mustEnd() bool { return g.cancelled || g.Host.Row.Evict && !g.exempt }

// sendKill tells a runner to end an attempt.
func (tr *Tracker) sendKill(g *Grant) {
	g.killed = g.killed || !g.Host.Suspected
	why := "cancelled"
	if !g.cancelled {
		why = g.Host.Name + " is drained"
	}
	kill := &wire.Kill{Task: g.Task[:], Fence: uint64(g.Fence), Reason: why, Exec: g.Spec.Exec}
	if t, ok := tr.opt.Ledger().OpenGrant(g.Fence); ok {
		kill.Instance = ledger.OpenAttempt(t).Instance
		kill.Repeatable = g.repeatable()
	}
	tr.opt.Emit(Kill{g.node, kill})
}

// recall asks a runner to give an attempt back unless it has started.
func (tr *Tracker) recall(g *Grant) {
	t, open := tr.opt.Ledger().OpenGrant(g.Fence)
	if !open {
		return
	}
	g.recalled = true
	kill := &wire.Kill{Task: t.Id, Fence: uint64(g.Fence), Instance: ledger.OpenAttempt(t).Instance, Reason: "it waits", Unstarted: true}
	tr.opt.Emit(Kill{g.node, kill})
}

// Recall asks a runner to give an attempt back unless it has started, or was asked already.
func (tr *Tracker) Recall(g *Grant) {
	if !g.recalled {
		tr.recall(g)
	}
}

// Move asks a runner to give an attempt back because its files arrive too slowly.
func (tr *Tracker) Move(g *Grant) {
	g.moved = true
	tr.recall(g)
}

// takeBack proposes to close a grant, once in ProposeAgainAfter. Unless the attempt is known to be
// unstarted, it first waits for as long as the attempt may still run or report.
func (tr *Tracker) takeBack(now core.Instant, g *Grant, why string, unstarted bool) {
	if now < g.requeued {
		return
	}
	if g.requeued != 0 && tr.opt.LogLags() {
		tr.wakeAt(g, now.Add(Resend))
		return
	}
	until := max(tr.leaseEnd(g), tr.returnEnd(now, g), tr.graceEnd(now, g), tr.downAfterEnd(now, g))
	if now < until && !unstarted {
		tr.wakeAt(g, until)
		return
	}
	tr.requeue(now, g, &wire.Requeue{Reason: why, Unstarted: unstarted})
	tr.wakeAt(g, g.requeued)
}

// requeue completes a Requeue for a grant, and proposes it.
func (tr *Tracker) requeue(now core.Instant, g *Grant, r *wire.Requeue) {
	g.requeued = now.Add(ProposeAgainAfter)
	r.Task = g.Task[:]
	r.Fence = uint64(g.Fence)
	tr.opt.Emit(Propose{&wire.Command{Body: &wire.Command_Requeue{Requeue: r}}})
}

// RequeueRefused lets the lease of a grant be renewed again, because the log has refused to close it.
func (tr *Tracker) RequeueRefused(r *wire.Requeue) {
	if len(r.GetTask()) != len(core.TaskID{}) {
		return
	}
	if g := tr.grants[core.TaskID(r.Task)]; g != nil && uint64(g.Fence) == r.Fence {
		g.requeued = 0
	}
}

package ledger

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// After a start of the whole cluster, the first leader is elected while other machines are still booting.
// The ledger then expects all members for a while, and scheduled runs wait for them as for an announced restart.
// Workers are expected, too, except for ephemeral ones, which seldom return.
//
// A machine that was down while the cluster still worked is not expected. The log of an idle cluster does not show
// how long the cluster has worked, so the leader has such machines marked with a Release of their own.

// bootWait is how long members are expected. If five machines boot a minute apart, the last one
// comes two minutes after the majority.
const bootWait = 150 * time.Second

// settleTime is how long the cluster must work without losing a further machine until those that are down count as
// having stayed down. Machines that fail in quicker succession may be part of a power cut or a shutdown of all.
const settleTime = 10 * time.Second

// workerSettleTime replaces settleTime for a worker that has fallen silent, which is put down later than a member.
const workerSettleTime = 5 * time.Second

// isExpectable reports whether a start of the cluster would wait for a machine.
func (g Outages) isExpectable(m *wire.Agreed) bool {
	if m.State == directory.Left || m.Reason == reasonRecovered || m.StayedDown {
		return false
	}
	return !directory.IsWorker(m) || !g.Of.authority.Ephemeral(core.NodeID(m.Row.Id))
}

// isNewlyDown reports whether a machine is down, and has yet to be marked as having stayed down.
func (g Outages) isNewlyDown(m *wire.Agreed) bool {
	return g.Of.features >= core.FeaturesStayedDown && m.State == directory.Down && g.isExpectable(m)
}

// stayedDown returns the machines for which isNewlyDown holds, if each has been down for its settle time at the Unix
// time now. Otherwise it returns nil. A start of the cluster restarts the settle times.
func (g Outages) stayedDown(now int64) []*wire.Agreed {
	var machines []*wire.Agreed
	for _, id := range slices.Concat(g.Of.directory.MemberIDs(), g.Of.directory.WorkerIDs()) {
		m := g.Of.directory.Find(id)
		if !g.isNewlyDown(m) {
			continue
		}
		wait := settleTime
		if directory.IsWorker(m) && m.Reason == Crash {
			wait = workerSettleTime
		}
		if now < g.after(max(m.SinceNanos, m.ExpectedNanos), wait) {
			return nil
		}
		machines = append(machines, m)
	}
	return machines
}

// markStayedDown keeps later starts of the cluster from waiting for the machines that have stayed down.
// The return of a machine clears its mark.
func (g Outages) markStayedDown() {
	for _, m := range g.stayedDown(g.Of.wall) {
		m = proto.CloneOf(m)
		m.StayedDown = true
		g.Of.setMember(m)
	}
}

// expectMembers marks machines as expected if a leader is about to enter its own restart in the directory.
// In a running cluster, an earlier leader would have done that. The return of a member clears its mark.
func (g Outages) expectMembers(o *Outcome, c *wire.MemberUp) {
	s := g.Of
	leader := s.directory.Find(core.NodeID(o.Command.Proposer))
	if leader == nil || s.features < core.FeaturesClusterStart {
		return
	}
	restarted := func(row *wire.Row) bool { return row.GetId() == leader.Row.Id && row.Instance > leader.Row.Instance }
	if len(s.schedules) == 0 || !slices.ContainsFunc(c.GetRows(), restarted) {
		return
	}
	for _, id := range slices.Concat(s.directory.MemberIDs(), s.directory.WorkerIDs()) {
		m := s.directory.Find(id)
		if !g.isExpectable(m) {
			continue
		}
		if s.wall < g.bootEnd(m) { // a leader that keeps restarting must not extend the wait
			continue
		}
		m = proto.CloneOf(m)
		m.ExpectedNanos = s.wall
		s.setMember(m)
	}
}

// bootEnd returns until when a member, which may be nil, is expected, or 0.
func (g Outages) bootEnd(m *wire.Agreed) int64 {
	if m.GetExpectedNanos() == 0 {
		return 0
	}
	return g.after(m.ExpectedNanos, bootWait)
}

// isBooting reports whether a member, which may be nil, is down and still expected.
func (g Outages) isBooting(m *wire.Agreed) bool {
	return m.GetState() == directory.Down && g.Of.wall < g.bootEnd(m)
}

// holdsUpAll reports whether an open element of a schedule's run keeps the next run from all other machines, too.
func holdsUpAll(sc *wire.Schedule) bool {
	skipsWhole := sc.Overlap == OverlapSkip && !independent(sc.Spec)
	inOrder := skipsWhole || sc.Overlap == OverlapQueue
	return sc.Spec.All && inOrder
}

// yieldToNextRun ends the runs of a schedule that wait only for booting machines, and would keep the run
// that is due now from the machines that are up. It returns the schedule's record after that.
func (g Outages) yieldToNextRun(o *Outcome, sc *wire.Schedule) *wire.Schedule {
	s := g.Of
	if !holdsUpAll(sc) || !reachable(s.Directory(), sc.Spec) {
		return sc
	}
	if targets, _ := g.split(sc); s.room(sc.Spec, "", true, len(targets)) != nil {
		return sc // the next run will be refused
	}
	waitsOtherwise := func(e *entry) bool {
		return inTurns(e.task) || !g.isBooting(s.directory.Find(core.NodeID(e.task.Target)))
	}
	for _, run := range slices.Clone(Runs(g).open(sc.Name)) {
		parts := Runs(g).queued(run)
		busy := isActive(run) || slices.ContainsFunc(parts, waitsOtherwise)
		if busy || !belongsTo(run.task, sc.Spec) {
			continue
		}
		for _, e := range parts {
			if e.status() == Queued { // ending an earlier element may have ended this one, too
				g.endElement(o, e)
			}
		}
	}
	sc, _ = s.Schedule(sc.Name)
	return sc
}

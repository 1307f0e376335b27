package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A run is pinned if no other machine may take it over: its schedule has --on NODE, or --all without
// --parallel. Giving up such a run helps nobody, so its grant stays open while its machine is silent.
// The dispatcher bounds that time. A run with --once is pinned to the machine that gets it, provided that
// no other run has to wait for it.

// IsAlarmSchedule reports whether a schedule, which may be nil, waits for a failure or a recovery.
func IsAlarmSchedule(sc *wire.Schedule) bool {
	kind := eventKind(sc)
	return isAlertSchedule(sc) || kind == EndFailed || kind == "agreed-down"
}

// pins reports whether a new task is a pinned run.
func (g Outages) pins(t *wire.Task) bool {
	sc, scheduled := g.Of.Schedule(t.Schedule)
	return scheduled && g.pinsSpec(sc, t.Spec)
}

// Outlasts reports whether the next run of a schedule will be pinned.
func (g Outages) Outlasts(sc *wire.Schedule) bool { return g.pinsSpec(sc, g.Of.scheduledSpec(sc, 0)) }

// pinsSpec reports whether a run of sc with a spec is pinned.
func (g Outages) pinsSpec(sc *wire.Schedule, spec *wire.Spec) bool {
	switch {
	case !g.covers(sc, spec) || sc.Spec.Leased():
		return false
	case spec.All:
		return independent(spec) && !spec.Leased()
	case spec.On == "":
		blocksNone := sc.Overlap == OverlapAllow && !spec.Leased() && spec.Parallel == 0
		return spec.Once && blocksNone && g.Of.features >= core.FeaturesOnceOutlasts
	}
	// A retry by hand has the keys of an earlier definition.
	return hasNoKeyBut(spec, overlapPrefix+sc.Name)
}

// blocksOthers reports whether a run that any machine could have got now holds up later runs, because
// its schedule has ceased to allow overlaps.
func (g Outages) blocksOthers(t *wire.Task) bool {
	if t.Spec.All || t.Spec.On != "" {
		return false
	}
	run := g.Of.tasks.taskOf(t).task
	sc, known := g.Of.Schedule(run.GetSchedule())
	return known && belongsTo(run, sc.Spec) && sc.Overlap != OverlapAllow
}

// hasNoKeyBut reports whether a spec has no exclusive or at-most key other than the given one.
func hasNoKeyBut(spec *wire.Spec, key string) bool {
	if spec.Exclusive != "" && spec.Exclusive != key {
		return false
	}
	return !slices.ContainsFunc(spec.AtMost, func(a *wire.Amount) bool { return a.Name != key })
}

// WithoutLease returns the spec by which the open attempt of a task runs. A pinned run has no lease on
// the key of --overlap queue. Its machine enforces the returned key instead, which is nil for other tasks.
func WithoutLease(t *wire.Task, spec *wire.Spec) (*wire.Spec, *wire.LocalKey) {
	if !t.Pinned || !spec.Leased() {
		return spec, nil
	}
	key := &wire.LocalKey{Name: spec.Exclusive, Group: OpenAttempt(t).GetFence()}
	if spec.Exclusive == "" { // the elements of one run go side by side
		key = &wire.LocalKey{Name: spec.AtMost[0].Name, Group: t.Order}
	}
	spec = proto.CloneOf(spec)
	spec.Exclusive = ""
	spec.AtMost = nil
	return spec, key
}

// isSilent reports whether a machine, which may be nil, is down in a way that its tasks can outlast.
func isSilent(m *wire.Agreed) bool {
	return m.GetState() == directory.Down && m.Reason != Shutdown && m.Reason != reasonRecovered
}

// machineOf returns the machine that has the open grant of a task, or nil.
func (g Outages) machineOf(t *wire.Task) *wire.Agreed {
	return g.Of.directory.Find(core.NodeID(OpenAttempt(t).GetNode()))
}

// KeepsGrant reports whether a task or an element, which may be nil, has a grant that stays open although
// its machine is down.
func (g Outages) KeepsGrant(t *wire.Task) bool {
	if !t.GetPinned() || t.Status != Assigned {
		return false
	}
	m := g.machineOf(t)
	if !isSilent(m) || m.Evict {
		return false
	}
	_, reinstalled := g.Of.directory.UpByName(m.Row.Name)
	givenUp := t.GivenUpNanos >= m.SinceNanos // a drain or a move during an earlier outage does not count
	unwanted := givenUp || g.hasLeft(t, m) || g.blocksOthers(t)
	return !reinstalled && !unwanted
}

// silentParts returns the run, or those of its elements, for which KeepsGrant holds.
func (g Outages) silentParts(run *entry) []*entry {
	if !run.task.GetPinned() {
		return nil
	}
	parts := []*entry{run}
	if isParent(run.task) {
		parts = g.Of.tasks.assignedOf(run)
	}
	return slices.DeleteFunc(parts, func(e *entry) bool { return !g.KeepsGrant(e.task) })
}

// isOnlySilent reports whether all open elements of a run are on silent machines.
func (g Outages) isOnlySilent(run *entry) bool {
	return len(g.silentParts(run)) == int(run.task.Elements-run.task.Done)
}

// giveUp ends the wait for the silent machine of a run or an element. The dispatcher then takes the grant
// back like any other.
func (g Outages) giveUp(o *Outcome, e *entry) {
	t := revise(e.task)
	t.GivenUpNanos = max(g.Of.wall, g.machineOf(t).SinceNanos)
	g.Of.tasks.set(e, t)
	o.Also = append(o.Also, t)
}

// giveUpDrained gives up the pinned runs of a silent machine that a person has just drained.
func (g Outages) giveUpDrained(o *Outcome, c *wire.Drain) {
	if o.Verdict != nil || !c.GetOn() || len(c.Turn) > 0 {
		return
	}
	for _, e := range byFence(g.Of.tasks.on[core.NodeID(c.Node)]) {
		if g.KeepsGrant(e.task) {
			g.giveUp(o, e)
		}
	}
}

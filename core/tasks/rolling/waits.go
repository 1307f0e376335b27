package rolling

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// current returns the run of each pool that may give turns: the one that has begun, else the
// oldest. The members are the pool "".
func (m *Machine) current(runs []*wire.Task) map[string]*wire.Task {
	begun := func(t *wire.Task) bool {
		return slices.ContainsFunc(m.opt.Ledger().Turns(core.TaskID(t.Id)), func(turn ledger.Turn) bool { return turn.Begun })
	}
	firstOf := map[string]*wire.Task{}
	for _, t := range runs {
		first := firstOf[t.Spec.Pool]
		if first == nil || begun(t) && !begun(first) || begun(t) == begun(first) && t.Index < first.Index {
			firstOf[t.Spec.Pool] = t
		}
	}
	return firstOf
}

// rebooting returns the members that other runs have told to reboot, and that are not back.
// A worker holds up only the runs of its pool.
func (m *Machine) rebooting(id core.TaskID) (names []string) {
	run, _ := m.opt.Ledger().Task(id)
	for _, row := range m.opt.Ledger().Directory().All() {
		if row.TurnState.GetRebooting() && !slices.Equal(row.Turn, id[:]) && row.Row.Pool == run.GetSpec().GetPool() {
			names = append(names, row.Row.Name)
		}
	}
	return names
}

// stall notes that no member of a run has its turn, and why, and ends the run when that has
// lasted for its time limit.
func (m *Machine) stall(now core.Instant, t *wire.Task, why string, warn bool) {
	id := core.TaskID(t.Id)
	if m.say(id, why, warn); why == "" {
		return
	}
	since, stalled := m.stalled[id]
	limit := ledger.ReturnWithin(t.Spec)
	grace := time.Duration(0)
	if len(m.restarted(t)) > 0 {
		grace = stableAfter // the machine's own wait does not count
	}
	if stalled && now.Sub(since)-grace < limit {
		return
	}
	m.stalled[id] = now
	elements := m.opt.Ledger().Elements(id)
	if i := slices.IndexFunc(elements, func(e *wire.Task) bool { return e.Status == ledger.Queued }); stalled && i >= 0 {
		why = fmt.Sprintf("hb: gave up after %v: %s", core.FormatDuration(limit), why)
		m.effects = append(m.effects, Effect{Note: why, Warn: true, Propose: &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: elements[i].Id, By: why}}}})
	}
}

// repeatCheck lets a member's check run again after its pause.
func (m *Machine) repeatCheck(now core.Instant, id core.TaskID, node core.NodeID) {
	at, pausing := m.checkAt[node]
	switch {
	case !pausing:
		m.checkAt[node] = now.Add(ledger.CheckPause)
	case now >= at:
		delete(m.checkAt, node)
		m.give(now, id, node)
	}
}

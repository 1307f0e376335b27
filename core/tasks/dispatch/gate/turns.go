package gate

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/task"
	"hb/core/wire"
)

// awaitsTurn reports whether a task is an element whose turn has not come.
func (k *Keeper) awaitsTurn(info *task.Info) bool {
	if k.awaitsPredecessor(info) {
		return true
	}
	keepsPlaces := info.Spec.Exec && info.Spec.Parallel > 0 || ledger.RetriesKeepPlace(info.Spec)
	if info.Spec.Turns == nil && !keepsPlaces {
		return false
	}
	t, known := k.opt.Ledger().Task(info.ID)
	return known && k.opt.Ledger().AwaitsTurn(t) != ""
}

// awaitsPredecessor reports whether an element of --parallel must wait for an earlier one that has no room
// yet. That concerns the machines of --on, and an array or a list with --parallel 1.
func (k *Keeper) awaitsPredecessor(info *task.Info) bool {
	spec := info.Spec
	if spec.Array > 0 && spec.Parallel == 1 && info.N > 1 {
		return task.WasGivenBack(k.unplanned(info.Parent, info.N-1)) // otherwise their lane keeps the order
	}
	ordered := len(spec.Among) > 0 && spec.Parallel > 0
	if !ordered || spec.Exec || spec.Drains() { // the dispatcher and package rolling keep the order of these
		return false
	}
	steps := ledger.StepsPerTurn(spec)
	if (info.N-1)%steps != 0 { // the turn of its machine has begun
		return false
	}
	for n := info.N; n > steps; n -= steps {
		t := k.unplanned(info.Parent, n-steps)
		if t == nil || len(t.Attempts) > 0 && !task.WasGivenBack(t) {
			continue
		}
		h := k.fleet.Host(core.NodeID(t.Target))
		if h != nil && h.IsUp() && ledger.Objection(t.Spec, h.Row) == "" {
			return true // a machine that is down or drained holds up no other
		}
	}
	return false
}

// unplanned returns an element of a task if it is queued and no assignment is on its way, or else nil.
func (k *Keeper) unplanned(parent core.TaskID, n uint32) *wire.Task {
	id := ledger.ElementID(parent, n)
	t := ledger.OpenTask(k.opt.Ledger(), id)
	if t.GetStatus() != ledger.Queued || k.fleet.Plan(id) != nil {
		return nil
	}
	return t
}

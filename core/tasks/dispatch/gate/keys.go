package gate

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/wire"
)

// AddPlan counts the keys of a plan, and its place of --parallel.
func (k *Keeper) AddPlan(p *fleet.Plan) {
	if p.Spec.AttemptKey() != "" {
		k.exclusive[p.Spec.AttemptKey()] = true
	}
	for _, key := range p.Spec.AtMost {
		k.atMost[key.Name]++
	}
	if !p.Parent.IsZero() {
		k.elements[p.Parent]++
	}
}

// RemovePlan undoes AddPlan.
func (k *Keeper) RemovePlan(p *fleet.Plan) {
	delete(k.exclusive, p.Spec.AttemptKey())
	for _, key := range p.Spec.AtMost {
		decrement(k.atMost, key.Name)
	}
	decrement(k.elements, p.Parent)
}

// decrement lowers a count, and deletes it at zero.
func decrement[K comparable](counts map[K]int, key K) {
	if counts[key] > 1 {
		counts[key]--
	} else {
		delete(counts, key)
	}
}

// PlannedElements returns how many elements of a task have a plan.
func (k *Keeper) PlannedElements(parent core.TaskID) int { return k.elements[parent] }

// RunningElements returns how many elements of a task have a plan or a grant.
func (k *Keeper) RunningElements(parent core.TaskID) int {
	return k.opt.Ledger().Running(parent) + k.elements[parent]
}

// exceedsParallel reports whether as many elements of a task run as --parallel allows.
func (k *Keeper) exceedsParallel(spec *wire.Spec, parent core.TaskID) bool {
	return spec.Parallel > 0 && k.RunningElements(parent) >= ledger.MostAtOnce(spec)
}

// awaitsOldLeases reports whether a task from before a restore or a recovery may still hold a key of this task.
func (k *Keeper) awaitsOldLeases(spec *wire.Spec) bool {
	return spec.Leased() && k.opt.Ledger().Locks().OldLeasesMayLast()
}

// KeyTaken reports whether a key of a task is held, about to be held, or reserved for another task.
func (k *Keeper) KeyTaken(spec *wire.Spec) bool {
	if k.opt.KeyReservedFor(spec) != nil {
		return true
	}
	if key, _ := k.opt.Ledger().Crowded(spec, func(key string) int { return k.atMost[key] }); key != "" {
		return true
	}
	if spec.AttemptKey() == "" {
		return false
	}
	_, held := k.opt.Ledger().Holder(spec.Exclusive)
	return held || k.exclusive[spec.Exclusive]
}

package control

import (
	"bytes"
	"context"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// onlyFailed makes of a task that has ended one of what has failed of it: of an array, or of
// lines, the elements that did not succeed, by their numbers, and those that were never begun;
// of a task for all members those where it failed, and those that it did not reach. What may
// run still is left out. The elements that want names count as failed; without want.Failed no
// others do.
func (s server) onlyFailed(ctx context.Context, t *wire.Task, want api.RetryBody) (*wire.Spec, error) {
	id := core.TaskID(t.Id)
	spec, fault := tasks.RetrySpec(t)
	if fault != nil {
		return nil, fault
	}
	if spec.Drains() && callerOf(ctx).Right < Admin {
		return nil, core.Faultf(core.CodeDenied, "task %v drains members: only administrators may run it", id)
	}
	named := map[uint32]bool{}
	for _, n := range want.Elements {
		if named[n] = true; n == 0 || n > t.Elements {
			return nil, core.Faultf(core.CodeUnheard, "task %v has no element %d", id, n)
		}
	}
	if want.Repetition && spec.Array == 0 {
		return nil, core.Faultf(core.CodeUsage, "repetition is only for the elements of a list or an array")
	}
	if spec.Array == 0 && !spec.All {
		if hasSucceeded(t) || mayRun(t) {
			return nil, nothingFailed(t, hasSucceeded(t))
		}
		spec.Avoid = s.toAvoid(ctx, t, nil)
		return spec, nil
	}
	v, err := one[tasks.ListView](ctx, s, tasks.ListElements{Task: id})
	if err != nil {
		return nil, err
	}
	var again []*wire.Task
	for _, e := range v.Tasks {
		if (named[e.N] || want.Failed && !hasSucceeded(e)) && !mayRun(e) {
			again = append(again, e)
		}
	}
	if spec.All {
		listed := spec.Among
		spec.Among = nil
		unsure := map[uint64]bool{} // the machines on which a step may still run
		for _, e := range v.Tasks {
			unsure[e.Target] = unsure[e.Target] || mayRun(e) && !ledger.IsCheck(e) && !ledger.Reboots(e)
		}
		for _, e := range again {
			if !unsure[e.Target] {
				spec.Among = append(spec.Among, e.Target)
			}
		}
		for _, m := range t.Missing {
			if want.Failed && m.Why != ledger.StillBusy {
				spec.Among = append(spec.Among, m.Node)
			}
		}
		if len(spec.Among) == 0 {
			return nil, nothingFailed(t, !slices.ContainsFunc(v.Tasks, mayRun))
		}
		// The machines that were missing regain their places in the list of --on.
		slices.SortStableFunc(spec.Among, func(a, b uint64) int { return slices.Index(listed, a) - slices.Index(listed, b) })
		return spec, nil
	}
	begun := uint32(len(v.Tasks))
	if !want.Failed {
		begun = spec.Array
	}
	if len(again) == 0 && begun == spec.Array {
		return nil, nothingFailed(t, !slices.ContainsFunc(v.Tasks, mayRun))
	}
	if want.Failed {
		spec.Avoid = s.toAvoid(ctx, t, v.Tasks)
	}
	if want.Repetition {
		spec.Repetition = true
		spec.Avoid = lastMachines(again)
	}
	return spec, onlyItems(ctx, s.backend, spec, again, begun)
}

// lastMachines returns the machines on which elements have last run, as many as a task can avoid.
func lastMachines(elements []*wire.Task) []uint64 {
	var ids []uint64
	for _, e := range elements {
		if n := len(e.Attempts); n > 0 {
			ids = append(ids, e.Attempts[n-1].Node)
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	return ids[:min(len(ids), ledger.MaxAvoided)]
}

// nothingFailed says of a task why none of it is run again.
func nothingFailed(t *wire.Task, succeeded bool) *core.Fault {
	id := core.TaskID(t.Id)
	if succeeded {
		return core.Faultf(core.CodeNo, "no part of task %v has failed, so there is nothing to repeat", id)
	}
	fault := core.Faultf(core.CodeNo, "the unfinished parts of task %v may still run on a lost member", id)
	if t.Spec.Drains() { // a rolling run cannot start over
		return fault.WithHint("hb task show %v names that member", id)
	}
	return fault.WithHint("hb task retry %v runs all of it again", id)
}

// mayRun reports whether nobody knows that a task runs no more: it must not run twice, and was
// taken from a member that was lost and has not told since how it ended.
func mayRun(t *wire.Task) bool {
	if lastResult(t) != nil {
		return false
	}
	n := len(t.Attempts)
	if t.Spec.GetExec() || ledger.ReasonCause(t) == core.CauseSkipped {
		return t.Status == ledger.Unknown // other attempts without a result never started
	}
	return t.Status == ledger.Unknown || t.Spec.GetOnce() && n > 0 && t.Attempts[n-1].Outcome == ledger.Requeued
}

// hasSucceeded reports whether a task has, also if its member could tell only after the task was
// given up as unknown.
func hasSucceeded(t *wire.Task) bool {
	return t.Status == ledger.Succeeded || t.Status == ledger.Unknown && lastResult(t).Good()
}

// lastResult is that of the last attempt; nil: its member has not told any.
func lastResult(t *wire.Task) *wire.Result {
	if n := len(t.Attempts); n > 0 {
		return t.Attempts[n-1].Result
	}
	return nil
}

// onlyItems gives an array the items of some of its elements, and of all from the first that
// was never begun.
func onlyItems(ctx context.Context, b Backend, spec *wire.Spec, some []*wire.Task, begun uint32) error {
	f, is := b.(Files)
	if !is {
		return errKeepsNone
	}
	all := &items.List{}
	if spec.Items != nil {
		var err error
		if all, err = f.Items(ctx, spec.Items); err != nil {
			return err
		}
	} else if spec.Files != nil {
		all.Common = spec.Files.Size
	}
	only := &items.List{Common: all.Common}
	add := func(n uint32) {
		i, is := all.At(n)
		if !is {
			i = items.Item{N: n}
		}
		only.Add(i)
	}
	for _, e := range some {
		add(e.N)
	}
	for n := begun + 1; n <= spec.Array; n++ {
		add(n)
	}
	packed := only.Bytes()
	kept, err := f.Keep(bytes.NewReader(packed), int64(len(packed)))
	if err != nil {
		return err
	}
	if spec.MaxFailures == 0 {
		spec.MaxFailures = int32(ledger.FailureLimit(spec)) // its default changes with Items
	}
	spec.Items, spec.Array = kept, uint32(only.Len())
	return nil
}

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
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// partOf returns the spec of a retry of the elements that want names, and with want.Failed of all that has
// neither succeeded in the task or in its retries, nor is being repeated. It leaves out what may still run. If
// nothing remains but what is being repeated, it returns that retry instead.
func (p *retryPlan) partOf(f family, want api.RetryBody) (spec *wire.Spec, open *wire.Task, err error) {
	t := f.named
	if _, fault := tasks.RetrySpec(t); fault != nil {
		return nil, nil, fault
	}
	if want.Repetition && t.Spec.Array == 0 {
		return nil, nil, core.Faultf(core.CodeUsage, "repetition is only for the elements of a list or an array")
	}
	isNamed, err := p.named(t, want.Elements)
	if err != nil {
		return nil, nil, err
	}
	units, err := p.units(f)
	if err != nil {
		return nil, nil, err
	}
	var again []lineage.Unit
	for _, u := range units {
		state := u.Standing().State
		hasFailed := state == lineage.Failed || state == lineage.Skipped
		if want.Failed && hasFailed || isNamed(u) && state != lineage.Unknown {
			again = append(again, u)
		}
	}
	if len(again) == 0 {
		open, err = nothingToRepeat(f, units, want)
		return nil, open, err
	}
	spec, err = p.specFor(t, again)
	switch {
	case err != nil:
	case want.Repetition:
		spec.Repetition = true
		spec.Avoid = lastMachines(newestRecords(again))
	case want.Failed:
		spec.Avoid = p.avoidedBy(t, units)
	}
	return spec, nil, err
}

// named returns a function that reports whether a unit has one of the given elements of t.
func (p *retryPlan) named(t *wire.Task, numbers []uint32) (func(lineage.Unit) bool, error) {
	named, machines := map[uint32]bool{}, map[core.NodeID]bool{}
	for _, n := range numbers {
		if n == 0 || n > max(t.Elements, t.Spec.Array) {
			return nil, core.Faultf(core.CodeUnheard, "task %s has no element %d", ledger.Name(t), n)
		}
		named[n] = true
		if t.Spec.All { // it may be any step on its machine
			step, err := p.task(ledger.ElementID(core.TaskID(t.Id), n))
			if err != nil {
				return nil, err
			}
			machines[core.NodeID(step.Target)] = true
		}
	}
	return func(u lineage.Unit) bool { return named[u.N] || machines[u.Machine] }, nil
}

// specFor returns the spec of a retry of some units of t.
func (p *retryPlan) specFor(t *wire.Task, units []lineage.Unit) (*wire.Spec, error) {
	spec, fault := tasks.RetrySpec(t)
	switch {
	case fault != nil:
		return nil, fault
	case spec.Drains() && !isAdmin(p.ctx):
		return nil, core.Faultf(core.CodeDenied, "task %s drains members: only administrators may run it", ledger.Name(t))
	case spec.Array > 0:
		return spec, p.onlyItems(p.ctx, spec, units)
	case units[0].Machine == 0:
		return spec, nil
	}
	listed := spec.Among
	spec.Among = nil
	for _, u := range units {
		spec.Among = append(spec.Among, uint64(u.Machine))
	}
	// The machines that were missing regain their places in the list of --on.
	slices.SortStableFunc(spec.Among, func(a, b uint64) int { return slices.Index(listed, a) - slices.Index(listed, b) })
	return spec, nil
}

// avoidedBy returns the members that a retry of the failed units of t should avoid.
func (p *retryPlan) avoidedBy(t *wire.Task, units []lineage.Unit) []uint64 {
	records := newestRecords(units)
	switch {
	case t.Spec.All:
		return nil
	case t.Spec.Array == 0:
		return p.toAvoid(p.ctx, records[0], nil)
	}
	return p.toAvoid(p.ctx, t, records)
}

// newestRecords returns the record of the newest result of each unit that has one.
func newestRecords(units []lineage.Unit) (records []*wire.Task) {
	for _, u := range units {
		if record := u.Result().Record; record != nil {
			records = append(records, record)
		}
	}
	return records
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

// nothingToRepeat returns the retry that is repeating the rest of a task, or else the reason why none of
// the task's units is run again.
func nothingToRepeat(f family, units []lineage.Unit, want api.RetryBody) (*wire.Task, error) {
	id := ledger.Name(f.named)
	var open []*wire.Task
	for _, u := range units {
		switch try := u.Standing(); {
		case try.State == lineage.Unknown && f.named.Spec.Drains(): // a rolling run cannot start over
			return nil, mayStillRun(id).WithHint("hb task show %s names that member", ledger.Name(try.Task))
		case try.State == lineage.Unknown:
			return nil, mayStillRun(id).WithHint("hb task retry %s runs all of it again", id)
		case try.State == lineage.Open && !slices.Contains(open, try.Task):
			open = append(open, try.Task)
		}
	}
	switch {
	case len(open) == 1 && want.Change == nil:
		return open[0], nil
	case len(open) > 0: // one ID would not say when all is done, or would not have the new options
		return nil, core.Faultf(core.CodeNo, "all that has failed of task %s is being repeated already", id).WithHint("hb task show %s lists its retries", id)
	case len(f.retries) > 0 && f.named.Status != ledger.Succeeded:
		return nil, core.Faultf(core.CodeNo, "all that has failed of task %s has succeeded in a retry, so there is nothing to repeat", id).
			WithHint("hb task show %s lists its retries", id)
	}
	return nil, core.Faultf(core.CodeNo, "no part of task %s has failed, so there is nothing to repeat", id)
}

func mayStillRun(id string) *core.Fault {
	return core.Faultf(core.CodeNo, "the unfinished parts of task %s may still run on a lost member", id)
}

// onlyItems gives a list or an array only the items of some units.
func (s server) onlyItems(ctx context.Context, spec *wire.Spec, units []lineage.Unit) error {
	f, ok := s.backend.(Files)
	if !ok {
		return errKeepsNone
	}
	only := &items.List{Common: spec.Files.GetSize()}
	if spec.Items != nil {
		all, err := f.Items(ctx, spec.Items)
		if err != nil {
			return err
		}
		only.Common = all.Common
	}
	for _, u := range units {
		only.Add(u.Item)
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
	if len(spec.LineWeights) > 0 || spec.LineSizes != nil {
		s.weighLines(ctx, spec)
	}
	return nil
}

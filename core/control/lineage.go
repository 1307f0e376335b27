package control

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/node/tasks"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// This file follows the ID of a task to its retries.

// A records reads the records of one request. It implements lineage.Reader.
type records struct {
	server
	ctx context.Context
}

// Elements implements lineage.Reader.
func (r records) Elements(id core.TaskID) ([]*wire.Task, error) {
	v, err := one[tasks.ListView](r.ctx, r.server, tasks.ListElements{Task: id})
	return v.Tasks, err
}

// Items implements lineage.Reader.
func (r records) Items(blob *wire.Blob) (*items.List, error) {
	f, ok := r.backend.(Files)
	if !ok {
		return nil, errKeepsNone
	}
	turnOf(r.ctx).yield()
	return f.Items(r.ctx, blob)
}

func (r records) task(id core.TaskID) (*wire.Task, error) {
	return one[*wire.Task](r.ctx, r.server, tasks.Get{Task: id})
}

// A family is a task or an element, and its retries.
type family struct {
	named   *wire.Task   // the task or the element
	whole   *wire.Task   // the task, or the element's task
	all     []*wire.Task // all retries of its original
	retries []*wire.Task // those of them that count for it
	// incomplete says that this node may still lack the records of some retries.
	incomplete bool
}

// family returns the family of a task or an element.
func (r records) family(t *wire.Task) (f family, err error) {
	f.named, f.whole = t, t
	if t.N > 0 {
		f.whole, err = r.task(ledger.WholeID(t))
	}
	if err != nil || !ledger.IsFinal(f.whole.Status) && t.Spec.Retry == nil {
		return f, err
	}
	v, err := one[tasks.ListView](r.ctx, r.server, tasks.ListRetries{Original: ledger.OriginalOf(t)})
	f.all, f.incomplete = v.Tasks, v.Incomplete
	f.retries = lineage.Counting(f.whole, f.all)
	return f, err
}

// units returns the units of the task, or the one unit of the element.
func (r records) units(f family) ([]lineage.Unit, error) {
	units, err := lineage.Units(r, f.whole, f.retries)
	if f.named.N > 0 {
		units = slices.DeleteFunc(units, func(u lineage.Unit) bool { return !u.Has(f.named) })
	}
	return units, err
}

// addRetries adds to the record of a task or an element which retries have tried it again. It leaves them out
// if they cannot be read.
func (s server) addRetries(ctx context.Context, t *wire.Task, out *api.Task) {
	r := records{s, ctx}
	f, err := r.family(t)
	if err != nil || len(f.retries) == 0 {
		return
	}
	if t.N == 0 && t.Spec.Retry == nil {
		for _, retry := range f.retries {
			out.RetriedAs = append(out.RetriedAs, retryOf(retry))
		}
		return
	}
	// A later retry of the same original may be about other elements.
	limited, cancel := context.WithTimeout(ctx, itemsLimit)
	defer cancel()
	units, _ := records{s, limited}.units(f)
	tried := map[*wire.Task]*wire.Task{} // the record to name, by retry
	for _, u := range units {
		for _, try := range u.Tries {
			tried[try.Task] = try.Task
			if t.N > 0 {
				tried[try.Task] = recordOf(try)
			}
		}
	}
	for _, retry := range f.retries {
		if record := tried[retry]; record != nil {
			out.RetriedAs = append(out.RetriedAs, retryOf(record))
		}
	}
}

func retryOf(t *wire.Task) api.Retry { return api.Retry{ID: ledger.Name(t), Status: ledger.Shown(t)} }

// withOpenRetry adds the open retry of the task in a request's path to the refusal to cancel that task.
func (s server) withOpenRetry(r *http.Request, refusal error) error {
	fault, ok := errors.AsType[*core.Fault](refusal)
	if !ok || fault.Code != core.CodeNo {
		return refusal
	}
	t, out, err := s.withoutElements(r, getTask, nil)
	if err != nil {
		return refusal
	}
	s.addRetries(r.Context(), t, out)
	for _, retry := range out.RetriedAs {
		if !ledger.IsFinal(retry.Status) {
			return fault.WithHint("its retry goes on: hb task cancel %s", retry.ID)
		}
	}
	return refusal
}

// recordOf returns the element of a try, or its task if that has not begun the element.
func recordOf(try lineage.Try) *wire.Task {
	if try.Record != nil {
		return try.Record
	}
	return try.Task
}

// withNewest returns the record of a task in which the results of its retries stand for its own. For a task
// without elements, and for an element, that is simply the record of the retry.
func (s server) withNewest(ctx context.Context, t *wire.Task, out *api.Task) (*api.Task, error) {
	r := records{s, ctx}
	f, err := r.family(t)
	if err != nil || len(f.retries) == 0 {
		return out, err
	}
	units, err := r.units(f)
	if err != nil || len(units) == 0 {
		return out, err
	}
	if t.N > 0 || units[0].N == 0 && units[0].Machine == 0 {
		newest := units[0].Result().Record
		if newest == nil {
			return nil, core.Faultf(core.CodeBusy, "the retry of %s has not started", out.ID).
				WithHint("hb task wait %s", ledger.Name(units[0].Result().Task))
		}
		out = taskOf(forCaller(ctx, newest), s.namesIn(ctx, newest), s.running(ctx, newest))
		s.addItems(ctx, out)
		return out, nil
	}
	s.replaceElements(ctx, units, out)
	return out, nil
}

// replaceElements gives the record of a task one element for each of its units that has begun or is still to
// begin. It derives the status of the task from theirs.
func (s server) replaceElements(ctx context.Context, units []lineage.Unit, out *api.Task) {
	var tries []lineage.Try
	var shown []*wire.Task
	for _, u := range units {
		try := u.Result()
		record := try.Record
		if record == nil { // its task has not begun it
			record = &wire.Task{Spec: try.Task.Spec, Status: ledger.Cancelled, Target: uint64(u.Machine)}
			if try.State == lineage.Open {
				record.Status = ledger.Queued
			}
		}
		tries = append(tries, try)
		shown = append(shown, record)
	}
	who := s.namesIn(ctx, shown...)
	elements := elementsOf(tasks.ListView{Tasks: shown}, who, s.running(ctx, shown...))
	missing := out.Missing
	out.Status, out.Elements, out.Missing = ledger.Succeeded, []api.Element{}, []api.Missing{}
	for i, try := range tries {
		switch {
		case try.State == lineage.Open:
			out.Status = ledger.Running
		case try.State != lineage.Succeeded && try.State != lineage.Skipped && out.Status == ledger.Succeeded:
			out.Status = ledger.Failed
		}
		e := elements[i]
		if try.Record == nil && try.State != lineage.Open {
			if at := slices.IndexFunc(missing, func(m api.Missing) bool { return e.Node != nil && m.Node == *e.Node }); at >= 0 {
				out.Missing = append(out.Missing, missing[at])
				continue
			}
		}
		e.N = units[i].N
		if try.Record != nil {
			e.ID = ledger.Name(try.Record)
		}
		out.Elements = append(out.Elements, e)
	}
	s.addItems(ctx, out)
}

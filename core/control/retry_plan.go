package control

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// A retryPlan has the tasks that one request for a retry submits. It is complete before the first of them is
// submitted, so a request that is refused starts nothing.
type retryPlan struct {
	records
	// resume says that the tasks which the last one waits for are repeated, too, as far as they have failed.
	resume bool

	steps  []tasks.Submit         // each after those that it waits for
	newest map[core.TaskID]uint64 // by original: the Order of the newest task that the plan knows of
}

// family is like records.family, but the steps of the plan count as retries that are still to start.
func (p *retryPlan) family(t *wire.Task) (family, error) {
	f, err := p.records.family(t)
	if err != nil {
		return f, err
	}
	if f.incomplete && p.resume {
		return f, core.Faultf(core.CodeBusy, "this node has not got all older records yet, so it does not know all retries of task %s", ledger.Name(t)).
			WithHint("try again, or on another member")
	}
	original := ledger.OriginalOf(t)
	if _, known := p.newest[original]; !known {
		p.newest[original] = f.whole.Order
		for _, retry := range f.all {
			p.newest[original] = max(p.newest[original], retry.Order)
		}
	}
	for _, step := range p.steps {
		if core.TaskID(step.Spec.Retry.Original) == original {
			f.retries = append(f.retries, &wire.Task{Id: step.Task[:], Spec: step.Spec, Status: ledger.Queued, Held: true, Order: math.MaxUint64})
		}
	}
	return f, nil
}

// addLast adds the retry that the caller has asked for, under the ID as. If a retry exists that answers the
// request, addLast returns it instead.
func (p *retryPlan) addLast(id, as core.TaskID, want api.RetryBody) (earlier *wire.Task, err error) {
	t, err := p.task(id)
	if err != nil {
		return nil, err
	}
	if err := p.mayRetry(p.ctx, t); err != nil {
		return nil, err
	}
	// The new task keeps the rights of its submitter.
	if want.Change != nil && !isAdmin(p.ctx) && !isOwn(callerOf(p.ctx), t.Spec) {
		return nil, core.Faultf(core.CodeDenied, "only the owner of task %v, %s, or an administrator may change its options", id, cmp.Or(t.Spec.By, "an unknown user"))
	}
	f, err := p.family(t)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(f.all, func(r *wire.Task) bool { return core.TaskID(r.Id) == as }); i >= 0 {
		return f.all[i], nil // the client has sent its request again
	}
	step := tasks.Submit{Task: as}
	if want.Failed || len(want.Elements) > 0 {
		step.Spec, earlier, err = p.partOf(f, want)
	} else if spec, fault := tasks.WholeRetrySpec(t); fault != nil {
		err = fault
	} else {
		step.Spec = spec
	}
	if step.Spec == nil || err != nil {
		return earlier, err
	}
	if want.Change != nil {
		if fault := applyChange(step.Spec, want.Change); fault != nil {
			return nil, fault
		}
	}
	if want.Failed && len(step.Spec.Follows) > 0 && len(t.Attempts) == 0 && t.Elements == 0 { // a stage that never began
		step.Spec.AtNanos = t.Spec.AtNanos
	}
	if want.Failed || len(want.Elements) == 0 { // chosen elements alone say nothing about the run
		step.Schedule = t.Schedule
	}
	return nil, p.add(t, step)
}

// isOwn reports whether a caller is the owner of a task.
func isOwn(c Caller, spec *wire.Spec) bool { return spec.By != "" && spec.By == c.name() }

// add adds a step that repeats t, after the steps that it must wait for.
func (p *retryPlan) add(t *wire.Task, step tasks.Submit) error {
	c := callerOf(p.ctx)
	original := ledger.OriginalOf(t)
	trusted := c.Right >= Admin || isOwn(c, t.Spec) || t.Spec.By == "root" && c.servesRoot()
	step.Spec.Retry = &wire.Retry{Of: t.Id, Original: original[:], ByOwnerOrAdmin: trusted}
	step.Admin = c.Right >= Admin
	step.NameGiven = t.NameGiven
	for _, id := range step.Spec.Follows {
		before, err := p.predecessor(t, core.TaskID(id))
		if err != nil {
			return err
		}
		if before == nil {
			continue
		}
		awaited, err := p.follow(t, before)
		if err != nil {
			return err
		}
		step.Spec.After = appendID(step.Spec.After, awaited...)
	}
	p.steps = append(p.steps, step)
	return nil
}

// predecessor returns the record of a task that t has waited for. If that has expired, it returns its oldest
// retry, or nil. It returns an error if t needs the files of a task that has expired.
func (p *retryPlan) predecessor(t *wire.Task, id core.TaskID) (*wire.Task, error) {
	before, err := p.task(id)
	if !errors.Is(err, core.CodeError(core.CodeUnheard)) {
		return before, err
	}
	for _, source := range t.Spec.From {
		if ledger.SourceID(source) == id {
			return nil, core.Faultf(core.CodeUnheard, "task %s needs the files of task %s, which has expired or was deleted", ledger.Name(t), source.Name()).
				WithHint("submit both tasks again")
		}
	}
	v, err := one[tasks.ListView](p.ctx, p.server, tasks.ListRetries{Original: id})
	if retries := lineage.Counting(&wire.Task{}, v.Tasks); len(retries) > 0 {
		return retries[0], nil
	}
	return nil, err
}

// follow returns the tasks that a retry of t waits for in place of before. If the plan resumes, it adds a step
// for what has failed of before.
func (p *retryPlan) follow(t, before *wire.Task) (awaited [][]byte, err error) {
	f, err := p.family(before)
	switch {
	case err != nil:
		return nil, err
	case len(f.retries) == 0 && before.Status == ledger.Succeeded:
		return nil, nil
	case !ledger.IsFinal(before.Status):
		return [][]byte{before.Id}, nil
	}
	units, err := p.units(f)
	if err != nil {
		return nil, err
	}
	var failed []lineage.Unit
	for _, u := range units {
		try := u.Newest()
		if p.resume {
			try = u.Standing()
		}
		switch {
		case try.State == lineage.Succeeded, try.State == lineage.Skipped:
		case try.State == lineage.Open:
			awaited = appendID(awaited, awaitedID(f, try))
		case try.State == lineage.Unknown:
			return nil, core.Faultf(core.CodeNo, "task %s waits for task %s, whose result is unknown: it may still run on a lost machine", ledger.Name(t), ledger.Name(recordOf(try))).
				WithHint("if it may run twice, repeat it first: hb task retry %s", ledger.Name(f.whole))
		case !p.knowsRetries():
			return nil, notAfter(t, try).WithHint("hb follows retries only once all members run hb 0.13; until then, submit the task again with --after and the ID of a retry")
		case !p.resume && t.Status == ledger.Succeeded:
			return nil, notAfter(t, try).WithHint("repeat that task first: hb task retry --failed %s", ledger.Name(try.Task))
		case !p.resume:
			return nil, notAfter(t, try).WithHint("hb task retry --failed %s also repeats what has failed before it", ledger.Name(t))
		default:
			failed = append(failed, u)
		}
	}
	if len(failed) == 0 {
		return awaited, nil
	}
	id, err := p.addEarlier(t, f, units, failed)
	return append(awaited, id[:]), err
}

// notAfter returns the refusal of a retry of t, which would have to wait for a try that has failed.
func notAfter(t *wire.Task, try lineage.Try) *core.Fault {
	return core.Faultf(core.CodeNo, "task %s waits for task %s, which has not succeeded", ledger.Name(t), ledger.Name(try.Task))
}

// knowsRetries reports whether the cluster records which task a retry repeats.
func (p *retryPlan) knowsRetries() bool {
	view, err := one[status.MembersView](p.ctx, p.server, status.GetMembers{})
	return err != nil || view.Features >= core.FeaturesPipelines // after an error, the submit fails
}

// addEarlier adds a step that repeats some units of a task that t waits for, and returns the step's ID.
func (p *retryPlan) addEarlier(t *wire.Task, f family, units, failed []lineage.Unit) (core.TaskID, error) {
	step := tasks.Submit{Task: api.MintTask(), Schedule: f.whole.Schedule}
	if !isOwn(callerOf(p.ctx), f.whole.Spec) {
		owner := cmp.Or(f.whole.Spec.By, "an unknown user")
		return step.Task, core.Faultf(core.CodeNo, "task %s waits for task %s, which has not succeeded, and belongs to %s", ledger.Name(t), ledger.Name(f.named), owner).
			WithHint("its owner or an administrator can repeat it first: hb task retry --failed %s", ledger.Name(f.whole))
	}
	if f.named.N > 0 {
		step.Schedule = "" // one element says nothing about the run
	}
	err := p.mayRetry(p.ctx, f.whole)
	if err == nil {
		step.Spec, err = p.specFor(f.whole, failed)
	}
	if err != nil {
		return step.Task, err
	}
	step.Spec.Avoid = p.avoidedBy(f.whole, units)
	step.Spec.AtNanos = f.whole.Spec.AtNanos // the caller has not asked to run this task before its time
	if n := len(f.retries); n > 0 {          // the caller cannot give this task the limits that an earlier retry has needed
		newest := f.retries[n-1].Spec
		step.Spec.TimeLimitNanos, step.Spec.Need, step.Spec.Priority = newest.TimeLimitNanos, newest.Need, newest.Priority
	}
	return step.Task, p.add(f.whole, step)
}

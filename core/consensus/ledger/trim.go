package ledger

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file bounds what workers add to the records of tasks. A worker decides how many attempts a
// task has, how many piece numbers each holds, and what its texts say.
//
// None of that counts against the queue. Each pool may add freeBytes to every record, and has a
// budget for the rest. While the budget is used up, a record that gets a further result of that pool
// is trimmed: it keeps its last attempts, without their details. No task fails for that.

const (
	// freeBytes is what a pool may add to each record without using its budget.
	freeBytes = 1 << 10
	// maxExcessBytes is the budget, which the pools that use it divide among them.
	maxExcessBytes = 64 << 20
	// maxAddedBytes is what workers may add to one record, whatever is left of their budgets.
	maxAddedBytes = 256 << 10

	// trimmedAttempts is how many attempts a trimmed record keeps. It exceeds maxStarts, so that
	// mayStartElsewhere still sees all members that were tried.
	trimmedAttempts = maxStarts + 1
	// TrimmedText is how many bytes of a text are left in a trimmed record.
	TrimmedText = 100
	// trimmedNote replaces the reason for the choice of a worker, in an attempt that was trimmed.
	trimmedNote = "(details were dropped)"
)

// An addition is what workers have added to one record.
type addition struct {
	bytes  int
	excess map[string]int // by pool: its bytes beyond freeBytes
}

// poolOfAttempt returns the pool of the worker that had an attempt, or "" for a member. Attempts
// from below core.FeaturesPoolShares do not name it, so only that of the task is known.
func poolOfAttempt(t *wire.Task, a *wire.Attempt) string { return cmp.Or(a.Pool, t.Spec.Pool) }

// additionTo returns what workers have added to t. The tails of output have bounds of their own.
func additionTo(t *wire.Task) (sum addition) {
	var byPool map[string]int
	for i, a := range t.Attempts {
		pool := poolOfAttempt(t, a)
		if pool == "" {
			continue
		}
		size := proto.Size(a)
		if i == len(t.Attempts)-1 {
			size += len(t.Reason) + proto.Size(t.Result) - len(t.Result.GetStdoutTail()) - len(t.Result.GetStderrTail())
		}
		if byPool == nil {
			byPool = map[string]int{}
		}
		byPool[pool] += size
		sum.bytes += size
	}
	for pool, size := range byPool { // in any order: each pool by itself
		if size <= freeBytes {
			continue
		}
		if sum.excess == nil {
			sum.excess = map[string]int{}
		}
		sum.excess[pool] = size - freeBytes
	}
	return sum
}

// countAddition counts t as the record of e, in the place of the last one. A task that has ended
// counts no longer, because it soon moves to the history. An element counts until its task ends.
func (u *poolUsage) countAddition(e *entry, t *wire.Task) {
	u.releaseAddition(e)
	if t.N == 0 && IsFinal(t.Status) {
		return
	}
	e.added = additionTo(t)
	for pool, n := range e.added.excess { // in any order: each pool by itself
		addTo(u.excess, pool, n)
		u.large[e] = true
	}
}

func (u *poolUsage) releaseAddition(e *entry) {
	for pool, n := range e.added.excess { // in any order: each pool by itself
		addTo(u.excess, pool, -n)
		delete(u.large, e)
	}
	e.added = addition{}
}

// budget returns the budget of each pool that uses one. Below core.FeaturesPoolShares it is part of
// the queue, and so only a quarter of that.
func (p Pools) budget() int {
	budget := p.Of.bounds.excessBytes / max(1, len(p.Of.tasks.pools.excess))
	if !p.enforced() {
		return budget / 4
	}
	return budget
}

func (p Pools) overBudget(pool string) bool { return p.Of.tasks.pools.excess[pool] >= p.budget() }

// fitResult returns the result of t's open attempt, with short texts if that attempt's pool has used
// up its budget. The result that ends a task is never trimmed later.
func (p Pools) fitResult(t *wire.Task, r *wire.Result) *wire.Result {
	if p.enforced() && p.overBudget(poolOfAttempt(t, OpenAttempt(t))) {
		return ShortResult(r, TrimmedText)
	}
	return r
}

// Strained reports whether the leader must keep small what a worker adds to records: its pool has
// used up its budget, and the cluster is below core.FeaturesPoolShares, where nothing is trimmed.
func (p Pools) Strained(row *wire.Row) bool {
	if row.GetPool() == "" || p.enforced() {
		return false
	}
	// At those levels the ledger cannot tell who has added to a task without a pool.
	suspect := row.AnyTask && p.Of.tasks.openBytes >= p.Of.bounds.openBytes/2
	return suspect || p.overBudget(row.Pool)
}

// trimAfter trims the record to which a command has added too much, or the large records of a
// worker that the command has forgotten.
func (p Pools) trimAfter(o *Outcome) {
	if !p.enforced() || o.Verdict != nil {
		return
	}
	switch body := o.Command.Body.(type) {
	case *wire.Command_Finish:
		p.trimIfTooLarge(o, body.Finish.Fence)
	case *wire.Command_Requeue:
		p.trimIfTooLarge(o, body.Requeue.Fence)
	case *wire.Command_Forget:
		if !body.Forget.GetLapsed() {
			p.trimAllOf(body.Forget.GetNode())
		}
	}
}

// trimIfTooLarge looks at o.Task, in which the attempt with this fence has been closed or changed.
func (p Pools) trimIfTooLarge(o *Outcome, fence uint64) {
	t := o.Task
	i := slices.IndexFunc(t.GetAttempts(), func(a *wire.Attempt) bool { return a.Fence == fence })
	if i < 0 {
		return
	}
	a := t.Attempts[i]
	pool := poolOfAttempt(t, a)
	if pool == "" {
		return
	}
	added := additionTo(t)
	_, admitted := p.Of.authority.Admitted(core.NodeID(a.Node))
	overBudget := added.excess[pool] > 0 && p.overBudget(pool)
	leftBehind := !admitted && proto.Size(a) > freeBytes
	if overBudget || leftBehind || added.bytes > maxAddedBytes {
		e := p.Of.lookup(t.Id)
		p.Of.replace(o, e, trimmed(e.record()))
	}
}

// trimAllOf trims the records with an excess in which a machine has an attempt.
func (p Pools) trimAllOf(node uint64) {
	x := &p.Of.tasks
	inOrder := func(a, b *entry) int { return a.submitted().compare(b.submitted()) }
	for _, e := range slices.SortedFunc(maps.Keys(x.pools.large), inOrder) {
		t := e.record()
		if slices.ContainsFunc(t.Attempts, func(a *wire.Attempt) bool { return a.Node == node && poolOfAttempt(t, a) != "" }) {
			x.set(e, trimmed(t))
		}
	}
}

// trimmed returns a record with only its last attempts, and without the details of those that
// workers have had. An open attempt stays as it is, and so does the end of the task.
func trimmed(old *wire.Task) *wire.Task {
	t := revise(old)
	t.Attempts = slices.Clone(t.Attempts[max(0, len(t.Attempts)-trimmedAttempts):])
	for i, a := range t.Attempts {
		if a.Outcome == "" || poolOfAttempt(t, a) == "" {
			continue
		}
		a = closed(a, a.Outcome, cut(a.Result, 0))
		a.Why, a.Has = trimmedNote, nil
		a.GivenBack = ShortText(a.GivenBack, len(trimmedNote))
		if i < len(t.Attempts)-1 {
			a.Result = ShortResult(a.Result, 0)
		} else {
			a.Result = ShortResult(a.Result, TrimmedText)
		}
		t.Attempts[i] = a
	}
	if t.Status == Queued {
		t.Reason = ShortText(t.Reason, TrimmedText)
	}
	return t
}

// ShortResult returns a copy of r whose texts are cut as by ShortText, and whose list of limits
// takes no more than one of them.
func ShortResult(r *wire.Result, limit int) *wire.Result {
	if r == nil {
		return nil
	}
	r = proto.CloneOf(r)
	r.Error = ShortText(r.Error, limit)
	r.ErrorDetail = ShortText(r.ErrorDetail, limit)
	r.OutputLost = ShortText(r.OutputLost, limit)
	r.NotCopied = ShortText(r.NotCopied, limit)
	for len(r.Unlimited) > 0 && len(strings.Join(r.Unlimited, ", ")) > limit {
		r.Unlimited = r.Unlimited[:len(r.Unlimited)-1]
	}
	return r
}

// ShortText returns s if it has at most limit bytes, and otherwise its beginning and "...".
func ShortText(s string, limit int) string {
	const more = "..."
	if len(s) <= max(limit, len(more)) {
		return s
	}
	return strings.ToValidUTF8(s[:max(0, limit-len(more))], "") + more
}

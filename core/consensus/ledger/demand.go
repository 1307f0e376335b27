package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file has what an autoscaler and its operator need to know of pools. It changes no state.

const (
	// maxExpiryNotice is how long before its end a fleet's token is reported, at most.
	maxExpiryNotice = 14 * 24 * time.Hour
	// minFleetTokenLife is the shortest life of such a token. Shorter ones are for one occasion.
	minFleetTokenLife = 7 * 24 * time.Hour
)

// A Demand is the work of one pool.
type Demand struct {
	Pool string
	// Waiting counts the tasks and elements that could start on a worker of the pool, and Oldest
	// is since when the first of them waits, in Unix nanoseconds.
	Waiting int
	Oldest  int64
	// Running counts the attempts that the pool's workers hold, whether or not they name the pool.
	Running int
	// TokenExpires is when the last valid token of the pool expires, or 0 if there is none.
	TokenExpires int64
}

// Demands returns the work of each pool that has a valid token, a worker or a waiting task, sorted by
// name. The time is in Unix nanoseconds.
func (p Pools) Demands(wall int64) []Demand {
	s, pools := p.Of, map[string]*Demand{}
	of := func(pool string) *Demand {
		if pools[pool] == nil {
			pools[pool] = &Demand{Pool: pool}
		}
		return pools[pool]
	}
	for _, t := range s.authority.Tokens() {
		if t.Worker != nil && authority.CheckUsable(t, wall) == nil {
			d := of(t.Worker.Pool)
			d.TokenExpires = max(d.TokenExpires, t.ExpiresNanos)
		}
	}
	for _, id := range s.directory.WorkerIDs() {
		if m := s.directory.Find(id); m.State != directory.Left {
			of(m.Row.Pool).Running += len(s.tasks.on[id])
		}
	}
	counted := map[core.TaskID]int{} // the waiting elements of tasks with --parallel
	p.eachWaiting(func(t *wire.Task, n int) {
		d := of(t.Spec.Pool)
		if t.NotBeforeNanos > wall || (Runs{s}).IsHeld(t) { // --jitter or --retry-delay
			return
		}
		if t.Spec.Parallel > 0 {
			parent := s.tasks.taskOf(t)
			n = min(n, MostAtOnce(t.Spec)-parent.out-counted[parent.id()])
			if n <= 0 {
				return
			}
			counted[parent.id()] += n
		}
		since := max(cmp.Or(t.ReleasedNanos, t.SubmittedNanos), t.NotBeforeNanos)
		d.Waiting += n
		d.Oldest = min(cmp.Or(d.Oldest, since), since)
	})
	var list []Demand
	for _, pool := range slices.Sorted(maps.Keys(pools)) {
		list = append(list, *pools[pool])
	}
	return list
}

// eachWaiting calls f, in any order, for each task that names a pool and waits for a worker. For a
// list, n counts the lines that have no record yet.
func (p Pools) eachWaiting(f func(t *wire.Task, n int)) {
	x := &p.Of.tasks
	if _, members := x.pools.queue[""]; len(x.pools.queue) == 0 || members && len(x.pools.queue) == 1 {
		return
	}
	for e := range x.queued.each() {
		if e.task.Spec.Pool != "" {
			f(e.task, 1)
		}
	}
	for _, parents := range x.growing { // f does not depend on the order
		for _, e := range parents {
			if t := e.task; t.Spec.Pool != "" && !t.Held && t.Status != Cancelling && !gaveUp(t) {
				f(t, int(t.Spec.Array-t.Elements))
			}
		}
	}
}

// ExpiringTokens returns the tokens by which a fleet still grows, and that are in the last tenth of
// their life or have expired, without a successor. The time is in Unix nanoseconds.
func (p Pools) ExpiringTokens(wall int64) (list []*wire.JoinToken) {
	isFleets := func(t *wire.JoinToken) bool {
		return t.Worker != nil || t.ForgetAfterNanos != 0
	}
	tokens := p.Of.authority.Tokens()
	for _, t := range tokens {
		life, left := time.Duration(t.ExpiresNanos-t.CreatedNanos), time.Duration(t.ExpiresNanos-wall)
		if t.Used == 0 || life < minFleetTokenLife || left > min(life/10, maxExpiryNotice) || !isFleets(t) {
			continue
		}
		if authority.CheckUsable(t, t.CreatedNanos) != nil { // revoked or used up; that it has expired is no remedy
			continue
		}
		succeeds := func(next *wire.JoinToken) bool {
			sameFleet := isFleets(next) && next.Worker.GetPool() == t.Worker.GetPool()
			// Of a fleet's expired tokens, only the last is reported.
			counts := left <= 0 || authority.CheckUsable(next, wall) == nil
			return sameFleet && counts && next.ExpiresNanos > t.ExpiresNanos && next.Used > 0
		}
		if !slices.ContainsFunc(tokens, succeeds) {
			list = append(list, t)
		}
	}
	return list
}

// mayOutwait reports whether a task can wait for its pool to get a larger worker.
func mayOutwait(spec *wire.Spec) bool {
	return spec.GetPool() != "" && !spec.NoQueue && !spec.All && spec.On == ""
}

// UnmetNeed says what a task needs that no worker of its pool has yet. It returns "" if one has,
// or if the pool is empty.
func UnmetNeed(d *directory.View, spec *wire.Spec) string {
	if !mayOutwait(spec) {
		return ""
	}
	unmet := ""
	for _, m := range serving(d, spec) {
		if m.State == directory.Left || !MeantFor(spec, m.Row) {
			continue
		}
		why, near := unfit(spec, m.Offer)
		if why == "" {
			return ""
		}
		if near == small && unmet == "" {
			unmet = "no worker of the pool " + spec.Pool + " has " + NeedText(spec, m.Offer)
		}
	}
	return unmet
}

package warnings

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/wire"
)

// Expiry is how long the leader keeps warnings that are not repeated.
const Expiry = 3 * RepeatInterval

const (
	// MaxPerMachine is how many warnings of one machine are kept.
	MaxPerMachine = 8
	// MaxPerCode is how many warnings of members with one code are passed on.
	MaxPerCode = 16
	// MaxPerPool is how many warnings of one pool are passed on, each with another code.
	MaxPerPool = 8
	// maxOthers is how many of the machines are named whose warnings were left out.
	maxOthers = 32

	maxCode     = 40  // bytes
	maxText     = 400 // bytes
	maxRemedies = 3
)

// A Board holds the warnings that machines have reported. The zero value is empty.
type Board struct {
	reports map[core.NodeID]report
	sweep   core.Instant // when to look for expired reports
}

// A report is the last list of one machine.
type report struct {
	pool    string // "" for a member
	list    []*wire.Warning
	expires core.Instant
}

// bounded returns a copy of a machine's list that has a bounded size and no unknown fields.
// If the list is too long, it keeps the first warning of each code before any second one.
func bounded(list []*wire.Warning) []*wire.Warning {
	var first, further []*wire.Warning
	seen := map[string]bool{}
	for _, w := range list {
		if seen[w.Code] {
			further = append(further, w)
			continue
		}
		seen[w.Code] = true
		first = append(first, w)
	}
	var short []*wire.Warning
	for _, w := range append(first, further...)[:min(len(list), MaxPerMachine)] {
		c := &wire.Warning{
			Code: core.Shorten(w.Code, maxCode), What: core.Shorten(w.What, maxText), Cause: core.Shorten(w.Cause, maxText),
			SinceNanos: w.SinceNanos, Consequence: w.Consequence,
		}
		if v := w.GetValue(); !math.IsNaN(v) && !math.IsInf(v, 0) { // JSON has no such numbers
			c.Value = w.Value
		}
		for _, remedy := range w.Remedy {
			if len(remedy) <= maxText && len(c.Remedy) < maxRemedies { // a shortened command would be another one
				c.Remedy = append(c.Remedy, remedy)
			}
		}
		short = append(short, c)
	}
	return short
}

// Put replaces the warnings of a machine. Pool is empty for a member.
func (b *Board) Put(now core.Instant, from core.NodeID, pool string, list []*wire.Warning) {
	if len(list) == 0 {
		delete(b.reports, from)
		return
	}
	if len(b.reports) == 0 {
		b.reports = map[core.NodeID]report{}
		b.sweep = now.Add(Expiry)
	}
	list = bounded(list)
	if pool != "" {
		list = slices.DeleteFunc(list, (*wire.Warning).GetConsequence) // only hb check needs them, where these are notes
		for _, w := range list {
			w.Remedy = nil
		}
	}
	b.reports[from] = report{pool: pool, list: list, expires: now.Add(Expiry)}
}

// Sweep frees the reports that have expired, if that is due.
func (b *Board) Sweep(now core.Instant) {
	if now < b.Next() {
		return
	}
	maps.DeleteFunc(b.reports, func(_ core.NodeID, r report) bool { return now >= r.expires })
	b.sweep = now.Add(time.Minute)
}

// Next returns when Sweep must be called.
func (b *Board) Next() core.Instant {
	if len(b.reports) == 0 {
		return core.Never
	}
	return b.sweep
}

// A group is the members, or the workers of one pool, that report one code.
type group struct{ pool, code string }

// Shared returns the warnings that have not expired, those of members first.
func (b *Board) Shared(now core.Instant) []*wire.SharedWarning {
	groups := map[group][]*wire.SharedWarning{}
	for _, id := range slices.Sorted(maps.Keys(b.reports)) {
		r := b.reports[id]
		if now >= r.expires {
			continue
		}
		for _, w := range r.list {
			g := group{r.pool, w.Code}
			groups[g] = append(groups[g], &wire.SharedWarning{Node: uint64(id), Warning: w})
		}
	}
	// The most common codes of a pool come first, so that one worker cannot push them out.
	order := slices.SortedFunc(maps.Keys(groups), func(x, y group) int {
		return cmp.Or(cmp.Compare(x.pool, y.pool), cmp.Compare(len(groups[y]), len(groups[x])), cmp.Compare(x.code, y.code))
	})
	var shared []*wire.SharedWarning
	perPool := map[string]int{}
	for _, g := range order {
		if g.pool == "" {
			shared = append(shared, fold(groups[g], MaxPerCode)...)
		} else if perPool[g.pool] < MaxPerPool {
			perPool[g.pool]++
			shared = append(shared, fold(groups[g], 1)...)
		}
	}
	return shared
}

// fold keeps n warnings of a group: those with the lowest values, such as the fullest disks.
// The last one counts the machines that are left out.
func fold(list []*wire.SharedWarning, n int) []*wire.SharedWarning {
	slices.SortStableFunc(list, func(x, y *wire.SharedWarning) int { return cmp.Compare(x.Warning.GetValue(), y.Warning.GetValue()) })
	if len(list) <= n {
		return list
	}
	seen := map[uint64]bool{}
	for _, s := range list[:n] {
		seen[s.Node] = true
	}
	last := list[n-1]
	for _, s := range list[n:] {
		if seen[s.Node] {
			continue
		}
		seen[s.Node] = true
		last.More++
		if len(last.Others) < maxOthers {
			last.Others = append(last.Others, s.Node)
		}
	}
	return list[:n]
}

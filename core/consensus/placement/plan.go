package placement

import "slices"

// A plan is the next set of voters.
type plan struct {
	*ranking
	all, old, next set
	optional       bool // the change can wait
}

// choose plans the next voters among all members, of which the earlier wins a tie. It
// considers a move that can wait only if rested is set.
func choose(all set, target int, rested bool) plan {
	p := plan{ranking: newRanking(all), all: all, old: all.filter(func(c *candidate) bool { return c.voter })}
	pool := all.filter((*candidate).eligible)
	if !slices.ContainsFunc(pool, func(c *candidate) bool { return !c.failed }) && len(p.old.filter((*candidate).leaving)) > 0 {
		p.next = p.old.filter(isLeader) // all that work want to go, but one must stay
		return p
	}
	p.next = p.old.filter((*candidate).eligible)
	size := min(target, len(pool))
	if len(p.next) < len(p.old) { // the failed must not inherit the majority from those that leave
		size = min(size, 2*len(pool.filter(func(c *candidate) bool { return !c.failed }))-1)
	}
	size = max(size-(size+1)%2, 1)
	p.shrinking = size < len(p.next)
	for len(p.next) > size {
		p.removeWorst()
	}
	for len(p.next) < size {
		p.addBest(pool)
	}
	for p.swap(pool, needed) {
	}
	if rested && !p.changes() {
		p.optional = p.swap(pool, p.harmless)
	}
	return p
}

// added returns the members that get a vote.
func (p *plan) added() set { return p.next.filter(func(c *candidate) bool { return !c.voter }) }

// removed returns the voters that lose their vote.
func (p *plan) removed() set {
	return p.old.filter(func(c *candidate) bool { return !slices.Contains(p.next, c) })
}

func (p *plan) changes() bool { return len(p.next) != len(p.old) || len(p.added()) > 0 }

// A search keeps the first of the cheapest sets that it is offered.
type search struct {
	best set
	cost cost
}

func (s *search) offer(r *ranking, voters set) {
	if k := r.cost(voters); s.best == nil || k.less(s.cost) {
		s.best, s.cost = slices.Clone(voters), k
	}
}

func (p *plan) removeWorst() {
	var s search
	for i := range slices.Backward(p.next) {
		s.offer(p.ranking, slices.Concat(p.next[:i], p.next[i+1:]))
	}
	p.next = s.best
}

func (p *plan) addBest(pool set) {
	var s search
	for _, c := range pool {
		if !slices.Contains(p.next, c) {
			s.offer(p.ranking, append(p.next, c))
		}
	}
	p.next = s.best
}

// swap makes the allowed swap that lowers the cost most, and reports whether there was one.
func (p *plan) swap(pool set, allowed func(from, to *candidate) bool) bool {
	before := p.cost(p.next)
	s := search{p.next, before}
	for i, from := range slices.Backward(p.next) {
		trial := slices.Clone(p.next)
		for _, to := range pool {
			if !slices.Contains(p.next, to) && allowed(from, to) {
				trial[i] = to
				s.offer(p.ranking, trial)
			}
		}
	}
	p.next = s.best
	return s.cost.less(before)
}

// needed reports whether a swap that lowers the cost should be made now.
func needed(from, to *candidate) bool {
	switch {
	case to.voter, from.wiped, from.Wish == Demoted:
		return true
	case !from.voter: // a better choice for a seat that changes hands anyway
		return to.steady || !from.steady
	case from.failed, to.Wish == Promoted && from.Wish != Promoted:
		return to.steady
	}
	return from.Ephemeral && !to.Ephemeral && to.healthy()
}

// harmless reports whether moving a vote preserves fault tolerance. All voters must be healthy,
// except an intermittent one that is being replaced, which might never qualify. A sole voter is
// not replaced, because both members would be needed for a quorum during the change.
func (p *plan) harmless(from, to *candidate) bool {
	return len(p.old) > 1 && to.healthy() && !slices.ContainsFunc(p.old, func(c *candidate) bool {
		return !c.healthy() && !(c == from && c.Intermittent && !to.Intermittent)
	})
}

package dispatch

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

const (
	// lookahead bounds how many tasks of one lane may be found to do better by
	// waiting, in one look at the queue.
	lookahead = 8
	// lookAgain is when a task that waits for a better member is weighed anew:
	// what it waits for may take longer than was expected.
	lookAgain = time.Second
	// overdueMore is how much longer than it is overdue a run is expected to take,
	// as a share of what was expected of it.
	overdueMore = 0.125

	// riskMost is how many times slower than the fastest a member may be to get a
	// task of which nobody knows how long it takes, until it has waited exploreFor.
	riskMost   = 3
	exploreFor = 10 * time.Second
)

// completion is how many seconds a task of this demand takes on a host that
// has a slot for it now.
func (h *host) completion(demand float64) float64 {
	cores := float64(h.slots()) * h.share()
	return h.slowness() * demand / min(1, cores/float64(h.busy()+1))
}

// slotTimes are, sorted, the seconds until each of a host's taken slots is
// expected to be free: what was planned just now takes all of its time, a run
// what is left of it. A run that is overdue is expected to be so for as long
// again, one of which nobody knows how long it takes to go on as long as it has.
func (m *Machine) slotTimes(now core.Instant, h *host) []float64 {
	if h.frees != nil {
		return h.frees
	}
	for _, g := range h.runs {
		if g.begun {
			h.frees = appendTimes(h.frees, g.left(now), g.width)
		}
	}
	for _, p := range h.plans {
		h.frees = appendTimes(h.frees, p.expected, p.width)
	}
	slices.Sort(h.frees)
	m.estimated = append(m.estimated, h)
	return h.frees
}

func appendTimes(frees []float64, left float64, slots int) []float64 {
	for range slots {
		frees = append(frees, left)
	}
	return frees
}

// left is how many seconds a run should still take.
func (g *grant) left(now core.Instant) float64 {
	ran := now.Sub(g.since).Seconds()
	switch {
	case g.expected <= 0:
		return ran
	case ran > g.expected:
		return ran - g.expected + overdueMore*g.expected
	}
	return g.expected - ran
}

// promise counts a task that was just assigned to a host.
func (h *host) promise(p *plan) {
	h.plans = append(h.plans, p)
	if h.room != nil {
		*h.room -= p.expected
	}
	if h.frees != nil {
		h.frees = appendTimes(h.frees, p.expected, p.width)
		slices.Sort(h.frees)
	}
}

// reserve counts a task that waits for the first slots of a host.
func (h *host) reserve(demand float64, width int) {
	for i := range min(width, len(h.frees)) {
		h.frees[i] += h.slowness() * demand
	}
	slices.Sort(h.frees)
}

// pick finds the host for a task of this demand. With wait the host has no free
// slot, and the task is expected to complete there earlier than anywhere else
// all the same; it is reserved. No host: none that may run it has a free slot, or
// for a short one soon will.
func (m *Machine) pick(now core.Instant, p *placement, e estimate) (h *host, wait bool) {
	m.passOver(now, p, e.waited)
	if len(p.spec.GetNeed()) > 0 && !m.anywhere(p) {
		return nil, m.avoids(p)
	}
	spare := m.sparing(p)
	h, wait = m.pickFree(now, p, e, spare)
	if h == nil && m.avoids(p) {
		return nil, true
	}
	if (h == nil || wait) && e.ahead && p.on == "" && p.target == 0 && !p.idle {
		if other := m.ahead(now, p, e, spare); other != nil {
			return other, false
		}
	}
	return h, wait
}

// pickFree is pick among the hosts that have a free slot.
func (m *Machine) pickFree(now core.Instant, p *placement, e estimate, spare bool) (h *host, wait bool) {
	if p.on != "" || p.target != 0 || p.idle {
		return m.choose(p, spare, math.Inf(1)), false
	}
	slowest := math.Inf(1)
	if !e.known && e.waited < exploreFor {
		slowest = m.exploring(p)
	}
	if !e.known && (e.seconds <= 0 || !e.begun && e.waited < exploreFor) {
		h = m.choose(p, spare, slowest)
	} else {
		h, wait = m.earliest(now, p, e, spare, slowest)
	}
	if h == nil && !math.IsInf(slowest, 1) {
		m.again = core.Earlier(m.again, now.Add(lookAgain)) // a slower one may do by then
	}
	return h, wait
}

// earliest finds where a task should be done first, among the hosts that are no slower
// than slowest.
func (m *Machine) earliest(now core.Instant, p *placement, e estimate, spare bool, slowest float64) (h *host, wait bool) {
	demand := e.seconds
	for _, known := range [...]bool{true, false} {
		fits := func(h *host) bool {
			return h.known == known && h.slowness() <= slowest && m.takes(p, h, spare)
		}
		best := math.Inf(1)
		for _, h := range m.hosts {
			if fits(h) {
				best = min(best, h.completion(demand))
			}
		}
		if math.IsInf(best, 1) {
			continue
		}
		if m.horizon(now, p).before(best, e) {
			if h := m.better(now, p, demand, best*(1-TiePercent/100.0)); h != nil {
				return h, true
			}
		}
		limit := best * (1 + TiePercent/100.0)
		return m.draw(func(h *host) bool { return h.completion(demand) <= limit && fits(h) }, (*host).cost), false
	}
	return nil, false
}

// exploring is how slow a member may be at most to get a task of which nobody knows how
// long it takes. It may be the longest of all: on a fast one that is known soonest, too.
func (m *Machine) exploring(p *placement) float64 {
	fastest := math.Inf(1)
	for _, h := range m.hosts {
		if h.known && !h.lost && h.state == ledger.Up && h.slots() > 0 && p.objection(h) == "" {
			fastest = min(fastest, h.slowness())
		}
	}
	return riskMost * fastest
}

// better finds a host without a free slot on which a task is expected to
// complete before limit, all the same, and reserves its place there.
func (m *Machine) better(now core.Instant, p *placement, demand, limit float64) *host {
	var choice *host
	for _, h := range m.hosts {
		if !h.known || h.lost || h.state != ledger.Up || h.slots() == 0 ||
			h.slowness()*demand >= limit || p.objection(h) != "" || m.fits(p, h) {
			continue
		}
		if in := m.roomIn(now, h, ledger.NeedOn(p.spec, h.row.Offer)); in+h.slowness()*demand < limit {
			choice, limit = h, in+h.slowness()*demand
		}
	}
	if choice != nil {
		choice.reserve(demand, choice.width(ledger.NeedOn(p.spec, choice.row.Offer)))
	}
	return choice
}

// draw takes, among the hosts that fit, one whose cost is the least, give or
// take TiePercent.
func (m *Machine) draw(fits func(*host) bool, cost func(*host) float64) *host {
	least := math.Inf(1)
	near := m.near[:0]
	for _, h := range m.hosts {
		if !fits(h) {
			continue
		}
		if c := cost(h); c <= least*(1+TiePercent/100.0) {
			least = min(least, c)
			near = append(near, costed{h, c})
		}
	}
	m.near = near
	var choice *host
	equals := 0
	for _, n := range near {
		if n.cost <= least*(1+TiePercent/100.0) {
			if equals++; m.opt.Rand.IntN(equals) == 0 {
				choice = n.host
			}
		}
	}
	return choice
}

// demandOf is how long a task is expected to take on an ordinary member.
func (m *Machine) demandOf(spec *wire.Spec) time.Duration {
	return inTime(m.history.demand(spec))
}

// costed is a host and what a task would cost there.
type costed struct {
	host *host
	cost float64
}

// forgetEstimates ends what slotTimes, reserve, room and horizon have noted.
func (m *Machine) forgetEstimates() {
	for _, h := range m.estimated {
		h.frees = nil
	}
	m.estimated = m.estimated[:0]
	for _, h := range m.roomy {
		h.room = nil
	}
	m.roomy = m.roomy[:0]
	clear(m.horizons)
}

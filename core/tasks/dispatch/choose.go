package dispatch

import (
	"math"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// allocateTime is how long a new task's memory is taken to be missing from its member's reports.
const allocateTime = 10 * time.Second

// pick returns the host for a task, or nil. If a full host should finish it sooner than any free
// one, it returns that as the rival instead.
func (m *Machine) pick(now core.Instant, p *placement) (*host, rival) {
	m.avoid(now, p)
	h, r := m.choose(now, p, nil), rival{}
	if p.pinned() || p.idle || m.hasMoved(p) { // the rival could be the host that a line has just left
		return h, r
	}
	if h != nil {
		if r = m.rivalOf(now, p, h); r.host == nil {
			return h, r
		}
	}
	if h = m.ahead(now, p); h != nil {
		return h, rival{}
	}
	return nil, r
}

// choose returns the best host that has room for a task and is not skipped, or nil. Each measure
// decides only among the hosts that the earlier ones find equal.
func (m *Machine) choose(now core.Instant, p *placement, skip func(*host) bool) *host {
	if p.pinned() {
		h := m.byID[p.target]
		if p.target == 0 {
			h = m.named(p.on)
		}
		if h == nil || !m.takes(p, h) || skip != nil && skip(h) {
			return nil
		}
		return h
	}
	hosts := m.filter(func(h *host) bool { return m.takes(p, h) && (skip == nil || !skip(h)) })
	hosts = prefer(hosts, func(h *host) bool { return p.failures(h).Failures == 0 })
	hosts = prefer(hosts, func(h *host) bool { return !slices.Contains(p.spec.Avoid, uint64(h.id)) })
	hosts = prefer(hosts, func(h *host) bool { return h.known })
	hosts = m.preferFast(p, hosts)
	hosts = least(hosts, func(h *host) float64 { return max(1, h.memoryUse(now, p.spec)) })
	if p.idle {
		return m.draw(least(hosts, (*host).strain))
	}
	hosts = least(hosts, func(h *host) float64 {
		if p.n > 0 { // two long lines of a list say nothing of their member
			return h.factor(p.length)
		}
		return h.factor(p.length) * m.model.Slowed(p.key, h.speed)
	})
	hosts = least(hosts, (*host).cost)
	return m.draw(least(hosts, func(h *host) float64 { return h.memoryUse(now, p.spec) }))
}

// memoryUse returns the memory that a task and those just started need, over what the host reports
// as free. It returns 0 if the task states no need, or the host no figure.
func (h *host) memoryUse(now core.Instant, spec *wire.Spec) float64 {
	need := amountOf(ledger.NeedOn(spec, h.row.Offer), wire.Memory)
	if need == 0 || h.load.FreeMemoryMiB == 0 {
		return 0
	}
	for _, p := range h.plans {
		need += amountOf(p.need, wire.Memory)
	}
	for _, g := range h.runs {
		if now.Sub(g.since) < allocateTime {
			need += amountOf(g.need, wire.Memory)
		}
	}
	return float64(need) / (1 << 20) / float64(h.load.FreeMemoryMiB)
}

// filter returns the hosts that match, in a slice that the next call reuses.
func (m *Machine) filter(match func(*host) bool) []*host {
	m.matches = m.matches[:0]
	for _, h := range m.hosts {
		if match(h) {
			m.matches = append(m.matches, h)
		}
	}
	return m.matches
}

// prefer keeps the hosts that match, or all if none does.
func prefer(hosts []*host, match func(*host) bool) []*host {
	if !slices.ContainsFunc(hosts, match) {
		return hosts
	}
	return slices.DeleteFunc(hosts, func(h *host) bool { return !match(h) })
}

// least keeps the hosts whose cost is within TiePercent of the lowest.
func least(hosts []*host, cost func(*host) float64) []*host {
	lowest := math.Inf(1)
	for _, h := range hosts {
		lowest = min(lowest, cost(h))
	}
	return prefer(hosts, func(h *host) bool { return cost(h) <= lowest*(1+TiePercent/100.0) })
}

// draw returns one of the hosts at random, or nil.
func (m *Machine) draw(hosts []*host) *host {
	if len(hosts) == 0 {
		return nil
	}
	return hosts[m.opt.Rand.IntN(len(hosts))]
}

package dispatch

import (
	"slices"

	"hb/core"
)

// shunFlapping keeps a task from the members that are lost again and again, if another may run it.
// If most members were, the network is at fault, and none is shunned.
func (m *Machine) shunFlapping(now core.Instant, p *placement) {
	if now >= m.allSteady || 2*len(m.filter(func(h *host) bool { return now < h.steady })) > len(m.filter((*host).usable)) {
		return
	}
	if slices.ContainsFunc(m.hosts, func(h *host) bool {
		return now >= h.steady && h.usable() && p.unfit(h) == "" && !(p.unstarted && slices.Contains(p.tried, h.id))
	}) {
		p.steadyAt = now
	}
}

// shuns reports whether the task is kept from a host that flaps.
func (p *placement) shuns(h *host) bool { return p.steadyAt != 0 && p.steadyAt < h.steady }

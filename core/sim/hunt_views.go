package sim

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/node/status"
)

// viewInterval is how often each member of a hunt is asked for hb members.
const viewInterval = 2 * time.Second

// watchMembers keeps the latest answer of a host to hb members.
func (c *huntClients) watchMembers(host int) {
	c.w.ask(c.w.hosts[host], status.GetMembers{}, func(call *Call) {
		c.views[host], _ = call.Answer().(status.MembersView)
		c.w.after(viewInterval, func() { c.watchMembers(host) })
	})
}

// isAlone reports whether a member reaches none of several others. It then takes itself to be cut off,
// and calls them unreachable instead of dead.
func (o *oracle) isAlone(host int) bool {
	for other := range o.w.members() {
		if other != host && o.connected(host, other) {
			return false
		}
	}
	return o.w.members() > 2
}

// demandViews demands that healthy members call silent ones dead, and those that they reach alive.
func (p *progress) demandViews() {
	o := p.oracle
	limit := bound{calm: writeAfterSilence + longestDoubt + viewInterval}
	for viewer, view := range p.clients.views {
		if !o.isHealthy(viewer) || o.faults.struck(viewer, p.w.now) {
			continue
		}
		for _, m := range view.Members {
			host := p.w.hostOfNode(uint64(m.ID))
			if host >= p.w.members() {
				continue
			}
			isSilent := o.faults.has(host, blowFreeze, blowKill, blowPower, blowUnplug, blowDeaf, blowMute)
			isReached := o.isHealthy(host) && o.connected(viewer, host)
			seemsGone := m.Status == core.Dead || m.Status != core.Alive && o.isAlone(viewer)
			if isSilent && !seemsGone || isReached && m.Status != core.Alive {
				p.demand("members see each other as they are", fmt.Sprintf("n%d's view of %s (silent: %t)", viewer+1, m.Name, isSilent), limit)
			}
		}
	}
}

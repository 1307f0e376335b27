package sim

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/locks/hold"
	"hb/core/node/locks"
)

const (
	// staysReady is for how long a standby counts as ready after its check has begun to fail.
	staysReady = 5 * time.Second
	// readyInterval is how often that check runs.
	readyInterval = 2 * time.Second
)

// A huntService is a lock for which two members compete.
type huntService struct {
	ask   locks.Hold
	hosts []int
}

// startServices starts a service with a standby for each member. In some hunts, one of them is a
// database whose standby is not always ready. In some, the last member has no service, because a
// member without a vote follows the log more loosely if nobody waits there. Some services are held
// through --via, and in some hunts each member has hb leader run.
func (c *huntClients) startServices() {
	w := c.w
	doublings := oneOf(c.luck, [][]int{{0}, {0, 0, 1, 2}})
	database := oneOf(c.luck, []int{-1, -1, c.anyMember()})
	servers := max(2, w.members()-c.luck.IntN(2))
	for host := range servers {
		lease := leasePerFault << oneOf(c.luck, doublings)
		ask := locks.Hold{Name: fmt.Sprint("service-", host+1), Wait: true, Lease: lease}
		if host == database {
			ask = serviceRequest(lease, true)
			c.varyReadiness()
		}
		ask.Remote = host != database && c.luck.IntN(5) == 0
		standby := (host + 1) % servers
		c.services = append(c.services, huntService{ask, []int{host, standby}})
		c.serve(host, ask)
		w.after(time.Second, func() { c.serve(standby, ask) })
	}
	if c.luck.IntN(3) == 0 {
		c.leaderRuns = true
		for host := range w.members() {
			c.serve(host, locks.Hold{Leader: true, Wait: true})
		}
	}
}

// serve runs a service on a host, and again whenever its hb lock has ended.
func (c *huntClients) serve(host int, ask locks.Hold) {
	o := hold.Options{Command: "service", Lease: ask.Lease, Wait: true, Service: true, Leader: ask.Leader, Remote: ask.Remote}
	if ask.Service.GetNeedsReady() {
		o.Checks = hold.Checks{Ready: "ready", Every: readyInterval}
	}
	k := c.lockers.newHolder(host, ask, o, func() { c.w.after(time.Second, func() { c.serve(host, ask) }) })
	if ask.Remote {
		c.breakVia(k)
	}
}

// breakVia breaks the connection of a remote holder now and then, until the clients are closed.
func (c *huntClients) breakVia(k *holder) {
	c.w.after(c.lockers.about(30*time.Second), func() {
		if c.closed || k.gone {
			return
		}
		k.cut(c.lockers.about(k.ask.Lease), c.luck.IntN(3) > 0)
		c.viaBroken = max(c.viaBroken, k.cutUntil)
		c.oracle.faults.tell("the connection to n%d for %s breaks until %.3f", k.host+1, k.ask.Name, k.cutUntil.Seconds())
		c.breakVia(k)
	})
}

// varyReadiness lets the readiness checks pass and fail by turns, until the clients are closed.
func (c *huntClients) varyReadiness() {
	c.lockers.behind = func(int) bool { return false }
	c.w.after(c.lockers.about(15*time.Second), func() {
		if !c.closed {
			c.lockers.behind = func(int) bool { return true }
			c.w.after(30*time.Second, c.varyReadiness)
		}
	})
}

// demandServices demands that a service runs while one of its machines is healthy.
func (p *progress) demandServices() {
	c := p.clients
	canServe := func(host int) bool { return p.oracle.isHealthy(host) && p.w.isUp(host) && !p.w.rowOf(host).Drained }
	for _, s := range c.services {
		runs := slices.ContainsFunc(c.lockers.working, func(k *holder) bool { return k.ask.Name == s.ask.Name })
		possible := canServe(s.hosts[0]) || canServe(s.hosts[1])
		if s.ask.Service.GetNeedsReady() { // only the last holder may be allowed
			possible = canServe(s.hosts[0]) && canServe(s.hosts[1])
		}
		if s.ask.Remote && p.w.now < c.viaBroken {
			continue
		}
		if possible && !runs {
			expiry := core.Scaled(core.Lease+core.LeaseGrace, s.ask.Lease)
			p.demand("a service runs", s.ask.Name, bound{calm: p.electionTime() + expiry + slotPause})
		}
	}
	runs := slices.ContainsFunc(c.lockers.working, func(k *holder) bool { return k.ask.Leader && k.host == p.w.Leader() })
	if c.leaderRuns && !runs {
		p.demand("a service runs", "hb leader run", bound{calm: p.electionTime() + core.Lease + core.LeaseGrace + slotPause})
	}
}

// demandUnready demands that a standby whose check fails ceases to count as ready while the holder lives.
func (p *progress) demandUnready() {
	w := p.w
	for _, l := range w.referee.ledger.Locks().All() {
		x := locktable.Holder(l)
		if x == nil || !p.oracle.isHealthy(w.hostOfNode(x.Node)) {
			continue
		}
		for _, node := range l.GetSuccession().GetReady() {
			if host := w.hostOfNode(node); p.clients.lockers.behind(host) {
				limit := p.electionTime() + readyInterval + staysReady + time.Duration(x.LeaseNanos)
				p.demand("a standby that fails its check is not ready", w.hosts[host].name, bound{calm: limit})
			}
		}
	}
}

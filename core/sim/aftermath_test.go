package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/locks/hold"
)

// These tests look at the seconds after a fault, when a node may act on what it knew before.

// holdService runs a service under a lock on each of the hosts. The first gets the lock.
func holdService(d *failovers, lease time.Duration, hosts ...int) (holders []*holder) {
	l := newLockers(d.w)
	o := hold.Options{Address: "address", Lease: lease, Wait: true, Service: true}
	for _, host := range hosts {
		holders = append(holders, l.newHolder(host, serviceRequest(lease, false), o, func() {}))
		d.within("the first host has the address", d.w.now, 5*time.Second, func() bool { return holders[0].hasAddress })
	}
	d.wait(time.Second + d.upTo(time.Second))
	return holders
}

// The leader thaws, finds all leases expired, is deposed, and may win the next election. The
// referee fails the run if the waiter then starts beside the holder.
func TestAnExpiryEndsWithItsTerm(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		w := d.w
		holdService(d, core.Lease, hosts[1], hosts[2])
		w.Pause(hosts[0], time.Hour)
		d.wait(core.Lease + core.LeaseGrace)
		successor := w.Leader()
		w.Partition([]int{successor}, d.hostsBut(successor))
		d.wait(d.upTo(time.Second))
		w.hosts[hosts[0]].resume()
		d.wait(5 * time.Second)
	})
}

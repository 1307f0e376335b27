package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/locks/hold"
	"hb/core/node/tasks"
	"hb/core/wire"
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

// A pull waits at a frozen member while its sender restarts, and asks for another task's output.
func TestARestartedReaderTakesNoOldAnswer(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, reader, source int) {
		w := d.w
		run := func(text string) core.TaskID {
			id := w.mintTask()
			spec := &wire.Spec{Argv: []string{Work, "1h", "out=" + text}, On: w.hosts[source].name}
			answer[tasks.Submitted](t, w, w.Ask(leader, tasks.Submit{Task: id, Spec: spec}))
			return id
		}
		first := run("first")
		second := run("second")
		d.wait(time.Second)
		w.Pause(source, 2*time.Second)
		w.Ask(reader, tasks.FollowOutput{Task: first, Follow: true})
		d.wait(100 * time.Millisecond)
		w.Kill(reader)
		w.Restart(reader)
		out := w.Ask(reader, tasks.FollowOutput{Task: second, Follow: true})
		until(t, w, 10*time.Second, func() bool { return len(out.Replies) > 0 })
		if got, _ := out.Replies[0].(tasks.Output); string(got.Data) != "second" {
			t.Errorf("the reader got %q (%T), want second", got.Data, out.Replies[0])
		}
	})
}

package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"hb/core/consensus/ledger/directory"
	"hb/core/sim/simtest"
)

// addressLease is the default lease of hb lock --address.
const addressLease = 2500 * time.Millisecond

// shareAddress runs hb lock --address on the hosts. The first gets the address.
func shareAddress(d *failovers, hosts ...int) []*holder {
	return holdService(d, addressLease, hosts...)
}

// stutter makes all nodes stand still and run in turns, for about stop and run, until a moment.
func stutter(w *World, luck *rand.Rand, stop, run time.Duration, end moment) {
	about := func(d time.Duration) time.Duration { return time.Duration(float64(d) * (0.7 + 0.6*luck.Float64())) }
	var stall func(host int)
	stall = func(host int) {
		if pause := min(about(stop), end-w.now); pause > 0 {
			w.Pause(host, pause)
			w.after(pause+about(run), func() { stall(host) })
		}
	}
	for host := range w.hosts {
		stall(host)
	}
}

// onManySeeds plays a script on three voters and some more members. The hosts that it gets are the
// leader, the other voters, and then the rest.
func onManySeeds(t *testing.T, members int, script func(d *failovers, hosts []int)) {
	t.Helper()
	simtest.Each(t, simtest.Counts{Short: 10, Full: 100}, func(t *testing.T, seed uint64) {
		w := New(Options{Seed: seed, Nodes: members, Voters: 3, Trace: simtest.Trace()})
		d := startFailovers(w, w.chance("script"))
		hosts := voterHosts(w)
		for i := range w.hosts {
			if !w.votes(i) {
				hosts = append(hosts, i)
			}
		}
		script(d, hosts)
		w.Close()
		if v := w.broken; v != nil {
			t.Errorf("%s: %s", v.Invariant, v.Detail)
		}
	})
}

func TestAHealthyHolderOutlastsAnElection(t *testing.T) {
	far := func(voter int) func(*failovers, []int) {
		return func(d *failovers, hosts []int) {
			for _, other := range d.hostsBut(hosts[voter]) {
				setBoth(d.w, hosts[voter], other, Link{Delay: 75 * time.Millisecond})
			}
		}
	}
	stalls := func(d *failovers, _ []int) { stutter(d.w, d.luck, 80*time.Millisecond, 20*time.Millisecond, never) }
	for _, c := range []struct {
		name            string
		members, holder int
		trouble         func(*failovers, []int)
	}{
		{"stalls", 3, 1, stalls},
		{"a far voter", 3, 1, far(2)},
		{"a far leader", 3, 1, far(0)},
		{"a holder that does not vote", 5, 4, func(*failovers, []int) {}},
		{"stalls and a holder that does not vote", 5, 4, stalls},
	} {
		t.Run(c.name, func(t *testing.T) {
			onManySeeds(t, c.members, func(d *failovers, hosts []int) {
				w := d.w
				k := shareAddress(d, hosts[c.holder])[0]
				c.trouble(d, hosts)
				d.wait(5 * time.Second)
				w.Partition(hosts[:1], hosts[1:])
				cut := w.now
				w.advance(func() bool { return !k.hasAddress }, 5*time.Second)
				if !k.hasAddress {
					w.fail("a healthy holder keeps its address", "it is gone %v after the leader", w.now-cut)
				}
			})
		})
	}
}

func TestTheLeadersAddressMovesWithinOneLease(t *testing.T) {
	const limit = 3200 * time.Millisecond // the lease, its grace, and a probe for the address
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		next := shareAddress(d, hosts[0], hosts[1])[1]
		d.w.Partition(hosts[:1], hosts[1:])
		d.within("the address moves", d.w.now, limit, func() bool { return next.hasAddress })
	})
}

func TestAFailoverIsQuickSoonAfterAnOverload(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, _ []int) {
		w := d.w
		stutter(w, d.luck, time.Second, 100*time.Millisecond, w.now+15*time.Second)
		d.wait(20 * time.Second)
		leader := w.Leader()
		w.Partition([]int{leader}, d.hostsBut(leader))
		cut := w.now
		d.within("a write succeeds", cut, writeAfterSilence, d.writer(d.hostsBut(leader)))
		d.within("the log has the leader down", cut, deadAfterSilence+downAfterDead, func() bool {
			m, _ := w.referee.ledger.Directory().Member(w.referee.who[leader])
			return m.GetState() == directory.Down
		})
	})
}

// drift makes the clock of a host's node run faster by a percentage.
func drift(w *World, host, percent int) {
	const every = 10 * time.Millisecond
	h := w.hosts[host]
	h.zero = h.zero.Add(every * time.Duration(percent) / 100)
	h.schedule()
	w.after(every, func() { drift(w, host, percent) })
}

// The leader holds the address, and renews its lease with only one of the other voters. The next
// lease must begin after its end, although the holder has stopped some time before.
func TestAnInheritedLeaseNeverOverlapsTheNext(t *testing.T) {
	for name, atTheCut := range map[string]func(w *World, witness, absent int){
		"nothing else": func(*World, int, int) {},
		"the witness restarts": func(w *World, witness, _ int) {
			w.Kill(witness)
			w.Restart(witness)
		},
		"the witness freezes": func(w *World, witness, _ int) { w.Pause(witness, time.Second) },
		"fast clocks": func(w *World, witness, absent int) {
			drift(w, witness, 19)
			drift(w, absent, 19)
		},
	} {
		t.Run(name, func(t *testing.T) {
			onManySeeds(t, 3, func(d *failovers, hosts []int) {
				w := d.w
				holders := shareAddress(d, hosts...)
				old := holders[0].session
				w.Partition(hosts[:2], hosts[2:])
				d.wait(d.upTo(2 * time.Second))
				w.Heal()
				w.Partition(hosts[:1], hosts[1:])
				atTheCut(w, hosts[1], hosts[2])
				granted := func(k *holder) bool { return k.session != nil && k.session.until != 0 }
				w.advance(func() bool { return granted(holders[1]) || granted(holders[2]) }, 10*time.Second)
				if w.now < old.until {
					w.fail("no two have one lock", "the next lease begins %v before the end of the last", old.until-w.now)
				}
				d.within("the address moves", w.now, 10*time.Second, func() bool { return holders[1].hasAddress || holders[2].hasAddress })
			})
		})
	}
}

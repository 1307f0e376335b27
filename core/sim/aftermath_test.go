package sim

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/locks/hold"
	"hb/core/locks/lock"
	"hb/core/node"
	"hb/core/node/locks"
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

// stayUp lets time pass, and fails the run as soon as one of the hosts is down.
func stayUp(w *World, hosts []int, length time.Duration) {
	down := func(host int) bool { return !w.isUp(host) }
	began := w.now
	w.advance(func() bool { return slices.ContainsFunc(hosts, down) }, length)
	if i := slices.IndexFunc(hosts, down); i >= 0 {
		w.fail("a healthy member stays up", "%s is down after %v", w.hosts[hosts[i]].name, w.now-began)
	}
}

// unplugOnly cuts these hosts off, and ends all other cuts.
func unplugOnly(d *failovers, hosts ...int) {
	d.w.Heal()
	for _, host := range hosts {
		d.w.Partition([]int{host}, d.hostsBut(host))
	}
}

// All five machines fail. Two voters return, and then within three seconds all others but one.
func TestARepairPutsOnlyTheMissingMemberDown(t *testing.T) {
	for _, kind := range []failure{failCable, failPower, failKill, failFreeze} {
		t.Run(string(kind), func(t *testing.T) {
			onManySeeds(t, 5, func(d *failovers, hosts []int) {
				w := d.w
				d.luck.Shuffle(3, func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
				d.luck.Shuffle(3, func(i, j int) { hosts[2+i], hosts[2+j] = hosts[2+j], hosts[2+i] })
				for _, host := range hosts {
					d.strike(host, kind)
				}
				bringBack := func(n int) {
					for _, host := range hosts[:n] {
						d.repair(host, kind)
					}
					if kind == failCable {
						unplugOnly(d, hosts[n:]...)
					}
				}
				d.wait(3*time.Second + d.upTo(20*time.Second>>d.luck.IntN(4)))
				bringBack(2)
				majority := w.now
				stayUp(w, hosts[:4], 3*time.Second-d.upTo(3*time.Second>>d.luck.IntN(8)))
				bringBack(4)
				stayUp(w, hosts[:4], majority+10*time.Second-w.now)
				if w.isUp(hosts[4]) {
					w.fail("a member that is gone is put down", "%s is up ten seconds after the repair", w.hosts[hosts[4]].name)
				}
			})
		})
	}
}

// keepsLock lets time pass, and fails the run if a service has to give up its lock.
func keepsLock(w *World, k *holder, length time.Duration) {
	began := w.now
	w.advance(func() bool { return !k.hasAddress }, length)
	if !k.hasAddress {
		w.fail("a healthy holder keeps its lock", "it is gone after %v", w.now-began)
	}
}

func TestOneBrokenLinkCostsNoLock(t *testing.T) {
	for name, link := range map[string]Link{"cut": {NoUDP: true, NoTCP: true}, "no TCP": {NoTCP: true}} {
		t.Run(name, func(t *testing.T) {
			onManySeeds(t, 4, func(d *failovers, hosts []int) {
				holder := hosts[1+d.luck.IntN(3)]
				k := shareAddress(d, holder)[0]
				setBoth(d.w, hosts[0], holder, link)
				keepsLock(d.w, k, 10*time.Second)
			})
		})
	}
}

// The first copy of the request waits in a stalled stream, while a relay carries the second and the release.
func TestAReleasedLockIsNotTakenAgain(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, a, _ int) {
		w := d.w
		session := lock.Session{1}
		setBoth(w, leader, a, Link{NoTCP: true})
		call := w.Ask(a, locks.Hold{Name: "job", Session: session})
		until(t, w, 5*time.Second, func() bool { return len(call.Replies) > 0 })
		end := w.Ask(a, locks.End{Session: session})
		until(t, w, 5*time.Second, func() bool { return end.Done })
		d.wait(100 * time.Millisecond)
		setBoth(w, leader, a, Link{})
		taken := func() bool { return len(w.referee.ledger.Locks().All()) > 0 }
		w.advance(taken, 10*time.Second)
		if taken() {
			t.Errorf("the locks are %v, want none", w.referee.ledger.Locks().All())
		}
	})
}

func TestAnAbandonedExecDoesNotStartWhenTheLeaderThaws(t *testing.T) {
	for freezeAfter := time.Duration(0); freezeAfter < 2*time.Millisecond; freezeAfter += 100 * time.Microsecond {
		w := New(Options{Seed: 1, Nodes: 2, Voters: 1})
		d := startFailovers(w, w.chance("script"))
		w.Ask(1, tasks.Submit{Task: w.mintTask(), Spec: execSpec("1s"), Admin: true})
		d.wait(freezeAfter)
		w.Pause(0, 35*time.Second)
		d.wait(30 * time.Second)
		before := len(w.referee.runs.runs)
		pass(t, w, 30*time.Second)
		w.Close()
		if late := len(w.referee.runs.runs) - before; late > 0 {
			t.Errorf("frozen after %v: %d commands have started late, want none", freezeAfter, late)
		}
	}
}

func TestALeaderThatCannotRenewGivesWayInTime(t *testing.T) {
	for name, inbound := range map[string]Link{"no TCP": {NoTCP: true}, "deaf": {NoUDP: true, NoTCP: true}} {
		t.Run(name, func(t *testing.T) {
			onManySeeds(t, 4, func(d *failovers, hosts []int) {
				lease := addressLease << d.luck.IntN(3)
				k := holdService(d, lease, hosts[1+d.luck.IntN(3)])[0]
				d.wait(d.upTo(5 * time.Second))
				for _, other := range hosts[1:] {
					d.w.SetLink(other, hosts[0], inbound)
				}
				keepsLock(d.w, k, 12*time.Second)
			})
		})
	}
}

// Both machines freeze before the member has reported that the task runs.
func TestAThawedLeaderTakesNoTaskFromAMember(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 2, Voters: 1})
	defer w.Close()
	d := startFailovers(w, w.chance("script"))
	id := w.mintTask()
	answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: id, Spec: &wire.Spec{Argv: []string{Work, "1h"}, On: w.hosts[1].name}}))
	d.wait(10 * time.Millisecond)
	w.Pause(0, 15*time.Second)
	w.Pause(1, 16*time.Second)
	pass(t, w, 30*time.Second)
	if got := w.Task(id).Attempts; len(got) != 1 || got[0].Outcome != "" {
		t.Errorf("the attempts are %v, want one that is open", got)
	}
}

// A task succeeds between two leaders, on a member whose disk hangs for longer than a task may take to start.
func TestANewLeaderGetsAResultThatWaitsForADisk(t *testing.T) {
	onManySeeds(t, 4, func(d *failovers, hosts []int) {
		w := d.w
		id := w.mintTask()
		spec := &wire.Spec{Argv: []string{Work, "2s"}, On: w.hosts[hosts[3]].name}
		answer[tasks.Submitted](t, w, w.Ask(hosts[0], tasks.Submit{Task: id, Spec: spec}))
		d.wait(1800 * time.Millisecond)
		w.StallDisk(hosts[3], 20*time.Second)
		w.PowerCut(hosts[0])
		d.within("the task succeeds", w.now, 8*time.Second, func() bool { return w.Task(id).GetStatus() == ledger.Succeeded })
	})
}

// The majority is gone because one voter is off and another is deaf: it still sends packets, but receives none.
func TestADeafMemberHasTimeToReturnAfterARepair(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		w := d.w
		w.PowerCut(hosts[1])
		for _, from := range hosts[1:] {
			w.SetLink(from, hosts[0], Link{NoUDP: true, NoTCP: true})
		}
		d.wait(6*time.Second + d.upTo(4*time.Second))
		w.Restart(hosts[1])
		stayUp(w, hosts[:1], 3*time.Second)
		for _, from := range hosts[1:] {
			w.SetLink(from, hosts[0], Link{})
		}
		stayUp(w, hosts[:1], 7*time.Second)
	})
}

// The leader steps down, and the heartbeats in its stalled streams arrive just before an election would begin.
func TestLateHeartbeatsOfAFormerLeaderCostNoLock(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		k := holdService(d, addressLease, hosts[1])[0]
		for range 5 {
			leader := d.w.Leader()
			if leader == hosts[1] {
				break
			}
			for _, other := range d.hostsBut(leader) {
				d.w.SetLink(other, leader, Link{NoUDP: true, NoTCP: true})
			}
			keepsLock(d.w, k, 700*time.Millisecond+d.upTo(800*time.Millisecond))
			for _, other := range d.hostsBut(leader) {
				d.w.SetLink(other, leader, Link{})
			}
			keepsLock(d.w, k, 6*time.Second)
		}
	})
}

// The idle tunnels of the first cut do not notice that their relay loses its power.
func TestARelayThatHasRebootedSavesALock(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		cut := Link{NoUDP: true, NoTCP: true}
		k := shareAddress(d, hosts[1])[0]
		setBoth(d.w, hosts[0], hosts[1], cut)
		d.wait(3 * time.Second)
		setBoth(d.w, hosts[0], hosts[1], Link{})
		d.wait(8 * time.Second)
		d.w.PowerCut(hosts[2])
		d.w.Restart(hosts[2])
		d.wait(5*time.Second + d.upTo(time.Second))
		setBoth(d.w, hosts[0], hosts[1], cut)
		keepsLock(d.w, k, 5*time.Second)
	})
}

// Two relays could serve a holder. One of them loses its own link to the leader, or to the holder.
func TestALinkThatBreaksBeyondARelayCostsNoLock(t *testing.T) {
	onManySeeds(t, 4, func(d *failovers, hosts []int) {
		k := holdService(d, 2*addressLease, hosts[3])[0]
		setBoth(d.w, hosts[0], hosts[3], Link{NoTCP: true})
		keepsLock(d.w, k, 5*time.Second+d.upTo(2*time.Second))
		setBoth(d.w, hosts[1+d.luck.IntN(2)], hosts[3*d.luck.IntN(2)], Link{NoTCP: true})
		keepsLock(d.w, k, 8*time.Second)
	})
}

// Both ends still take the link for a long one when it breaks.
func TestALinkThatBreaksAfterCongestionCostsNoLock(t *testing.T) {
	onManySeeds(t, 4, func(d *failovers, hosts []int) {
		holder := hosts[1+d.luck.IntN(3)]
		setBoth(d.w, hosts[0], holder, Link{Delay: 100*time.Millisecond + d.upTo(400*time.Millisecond)})
		d.wait(5*time.Second + d.upTo(20*time.Second))
		setBoth(d.w, hosts[0], holder, Link{})
		d.wait(time.Second)
		k := shareAddress(d, holder)[0]
		setBoth(d.w, hosts[0], holder, Link{NoTCP: true, NoUDP: d.luck.IntN(2) == 0})
		keepsLock(d.w, k, 5*time.Second)
	})
}

func TestALeaderThatLosesTCPAfterCongestionCostsNoLock(t *testing.T) {
	onManySeeds(t, 4, func(d *failovers, hosts []int) {
		setLinks := func(link Link, ends ...int) {
			for _, a := range ends {
				for _, b := range d.hostsBut(a) {
					setBoth(d.w, a, b, link)
				}
			}
		}
		setLinks(Link{Delay: 100*time.Millisecond + d.upTo(200*time.Millisecond)}, hosts...)
		d.wait(15*time.Second + d.upTo(10*time.Second))
		setLinks(Link{}, hosts...)
		d.wait(time.Second)
		leader := d.w.Leader()
		k := shareAddress(d, oneOf(d.luck, d.hostsBut(leader)))[0]
		setLinks(Link{NoTCP: true}, leader)
		keepsLock(d.w, k, 5*time.Second)
	})
}

// A voter's own freeze was no outage of the cluster, so the killed leader gets no time to return.
func TestALeaderThatIsKilledAsAVoterThawsIsSoonDown(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		d.fail(hosts[1], failFreeze)
		d.repair(hosts[1], failFreeze)
		d.wait(d.upTo(200 * time.Microsecond))
		d.fail(hosts[0], failKill)
	})
}

// The leader keeps its office for a while, because its heartbeats are datagrams.
func TestAMajorityWithoutTCPIsAnOutage(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		holdService(d, core.Lease, hosts[0])
		for i := range hosts {
			setBoth(d.w, hosts[i], hosts[(i+1)%3], Link{NoTCP: true})
		}
		d.w.Ask(hosts[0], node.AppendNote{Text: []byte("note")})
		d.wait(3*time.Second + d.upTo(2*time.Second))
		setBoth(d.w, hosts[0], hosts[1], Link{})
		stayUp(d.w, hosts, 3*time.Second)
	})
}

// The leader thaws and reads what a member has sent long ago. That member is frozen by now.
func TestOldPacketsAreNoSignOfAReturn(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		w := d.w
		outage := 5*time.Second + d.upTo(5*time.Second)
		w.Pause(hosts[0], outage)
		w.Pause(hosts[1], outage+d.upTo(1500*time.Millisecond))
		d.wait(2 * time.Second)
		w.Pause(hosts[2], time.Hour)
		d.wait(outage - 2*time.Second)
		stayUp(w, hosts, 4*time.Second)
	})
}

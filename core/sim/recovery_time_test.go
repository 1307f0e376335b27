package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/status"
	"hb/core/sim/simtest"
)

// failoverOptions returns the options of a seed.
func failoverOptions(seed uint64) Options {
	return Options{Seed: seed, Sealed: seed%3 == 0, Trace: simtest.Trace()}
}

func TestEveryRecoveryIsQuick(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 10, Full: 100, First: 1}, func(t *testing.T, seed uint64) {
		if v, ok := errors.AsType[*Violation](failoverDrill(failoverOptions(seed), &Report{})); ok {
			t.Errorf("%s: %s", v.Invariant, v.Detail)
		}
	})
}

func TestRecoveryIsQuickWithOneVoter(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 10, Full: 100}, func(t *testing.T, seed uint64) {
		o := failoverOptions(seed)
		o.Nodes = 2 + int(o.Seed%2)
		o.Voters = 1
		w := New(o)
		d := startFailovers(w, w.chance("script"))
		others := d.hostsBut(w.Leader())
		for range drillFailures {
			d.play(others[d.luck.IntN(len(others))])
		}
		w.Close()
		if v, ok := errors.AsType[*Violation](w.Err()); ok {
			t.Errorf("%s: %s", v.Invariant, v.Detail)
		}
	})
}

// onThreeVoters plays a script on several seeds.
func onThreeVoters(t *testing.T, script func(d *failovers, leader, a, b int)) {
	t.Helper()
	for seed := range uint64(6) {
		w := New(Options{Seed: seed, Nodes: 3, Voters: 3, Sealed: seed%2 == 0})
		d := startFailovers(w, w.chance("script"))
		d.wait(d.upTo(2 * time.Second))
		voters := voterHosts(w)
		script(d, voters[0], voters[1], voters[2])
		w.Close()
		if err := w.Err(); err != nil {
			t.Fatal(err)
		}
	}
}

// leaveRelayed breaks the streams between two hosts until a relay carries them, and repairs them.
func leaveRelayed(d *failovers, a, b int) {
	setBoth(d.w, a, b, Link{NoTCP: true})
	d.wait(20 * time.Second)
	setBoth(d.w, a, b, Link{})
	d.wait(1100 * time.Millisecond) // the dials get through
}

func TestTheLeaderFailsRightAfterAMemberIsBack(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, a, _ int) {
		d.fail(a, failCable)
		d.repair(a, failCable)
		d.awaitReturn(a)
		d.fail(leader, failPower)
	})
}

// The member that has restarted knows an old incarnation of the victim, so it must accuse twice.
// By the second time, the victim's host may have used up its ICMP errors.
func TestAKillIsNoticedByAMemberThatHasJustRestarted(t *testing.T) {
	for outage := time.Duration(0); outage < 3*time.Second; outage += 400 * time.Millisecond {
		onThreeVoters(t, func(d *failovers, _, a, b int) {
			d.fail(a, failCable)
			d.repair(a, failCable)
			d.awaitReturn(a)
			d.fail(b, failKill)
			d.wait(outage)
			d.repair(b, failKill)
			d.awaitReturn(b)
			d.fail(a, failKill)
		})
	}
}

// exhaustICMP keeps all hosts from sending ICMP errors for an hour.
func exhaustICMP(w *World) {
	for from := range w.hosts {
		for to := range w.hosts {
			w.network.icmpRefilled[[2]int{from, to}] = time.Hour
		}
	}
}

// After the cut, some members have no stream to the victim whose reset would tell them of the kill.
func TestAKillAfterACutIsNoticedWithoutICMP(t *testing.T) {
	onManySeeds(t, 3, func(d *failovers, hosts []int) {
		exhaustICMP(d.w)
		victim := oneOf(d.luck, hosts)
		d.fail(victim, failCable)
		d.wait(d.upTo(2 * time.Second))
		d.repair(victim, failCable)
		d.awaitReturn(victim)
		d.fail(victim, failKill)
	})
}

func TestKillsAreNoticedWithoutICMP(t *testing.T) {
	for seed := range uint64(40) {
		w := New(Options{Seed: seed, Nodes: 3 + 2*int(seed%2), Voters: 3, Sealed: seed%4 < 2})
		exhaustICMP(w)
		d := startFailovers(w, w.chance("script"))
		for k := range 6 {
			victim, kind := d.luck.IntN(len(w.hosts)), failKill
			if k%3 == 0 {
				kind = failCable
			}
			d.fail(victim, kind)
			d.wait(d.upTo(2 * time.Second))
			d.repair(victim, kind)
			d.awaitReturn(victim)
		}
		w.Close()
		if v, ok := errors.AsType[*Violation](w.Err()); ok {
			t.Errorf("seed %d: %s: %s", seed, v.Invariant, v.Detail)
		}
	}
}

// onFiveMembers plays a script on several seeds. The first of the hosts leads, and the last two do not vote.
func onFiveMembers(t *testing.T, script func(d *failovers, hosts []int)) {
	t.Helper()
	for seed := range uint64(8) {
		w := New(Options{Seed: seed, Nodes: 5, Voters: 3, Sealed: seed%2 == 0})
		d := startFailovers(w, w.chance("script"))
		d.wait(d.upTo(2 * time.Second))
		voters := voterHosts(w)
		others := slices.DeleteFunc(d.hostsBut(-1), func(i int) bool { return slices.Contains(voters, i) })
		script(d, append(voters, others...))
		w.Close()
		if v, ok := errors.AsType[*Violation](w.Err()); ok {
			t.Errorf("seed %d: %s: %s", seed, v.Invariant, v.Detail)
		}
	}
}

// A machine whose link is back may need a second to resolve the address of each peer.
func TestOneBrokenLinkDelaysNoVerdictInTheLog(t *testing.T) {
	onFiveMembers(t, func(d *failovers, hosts []int) {
		setBoth(d.w, hosts[0], hosts[4], Link{NoUDP: true, NoTCP: true})
		d.fail(hosts[1], failKill)
	})
}

func TestAMemberThatIsBackLearnsOfAKillFromTheLeader(t *testing.T) {
	onFiveMembers(t, func(d *failovers, hosts []int) {
		victim, away := hosts[3], hosts[4]
		d.fail(away, failCable)
		d.w.Kill(victim)
		d.wait(2 * time.Second)
		setBoth(d.w, victim, away, Link{NoUDP: true, NoTCP: true})
		d.repair(away, failCable)
		awaitVerdict(d, away, victim)
	})
}

// The news of a kill is spread for less than a second, so even a cut that is too short for
// anybody to notice can hide it.
func TestAMemberLearnsOfAKillDuringACutOfAnyLength(t *testing.T) {
	for _, length := range []time.Duration{800 * time.Millisecond, 2 * time.Second, 3 * time.Second, 4 * time.Second, 7 * time.Second} {
		t.Run(length.String(), func(t *testing.T) {
			onFiveMembers(t, func(d *failovers, hosts []int) {
				victim, away := hosts[3], hosts[4]
				d.w.Partition([]int{away}, d.hostsBut(away))
				d.wait(length / 4)
				d.w.Kill(victim)
				d.wait(length * 3 / 4)
				d.repair(away, failCable)
				awaitVerdict(d, away, victim)
			})
		})
	}
}

// awaitVerdict checks how soon a member that is back calls a killed one dead.
func awaitVerdict(d *failovers, back, victim int) {
	d.within("it takes writes", d.w.now, writeAfterReturn, d.writer([]int{back}))
	d.within("it calls the victim dead", d.w.now, deadAfterKill, func() bool {
		return d.allSee([]int{back}, func(m status.MemberView) bool {
			return m.Name != d.w.hosts[victim].name || m.Status == core.Dead
		})
	})
}

func TestAWriteIsRepeatedAsSoonAsItsStreamIsReplaced(t *testing.T) {
	for seed := range uint64(40) {
		w := New(Options{Seed: seed, Nodes: 2, Voters: 1}) // without a relay, whose use repeats it, too
		d := startFailovers(w, w.chance("script"))
		leader := w.Leader()
		away := d.hostsBut(leader)[0]
		w.Partition([]int{away}, []int{leader})
		set := d.setter(away)
		d.wait(1700*time.Millisecond + d.upTo(time.Second))
		w.Heal()
		d.within("a new write succeeds", w.now, writeAfterReturn, d.writer([]int{away}))
		d.within("the waiting write succeeds", w.now, 2*failoverPoll, set)
		w.Close()
		if v, ok := errors.AsType[*Violation](w.Err()); ok {
			t.Errorf("seed %d: %s: %s", seed, v.Invariant, v.Detail)
		}
	}
}

func TestWritesGoOnWhenTheRelayFreezes(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, a, b int) {
		leaveRelayed(d, leader, a)
		d.fail(b, failFreeze)
	})
}

func TestAKillIsNoticedBehindARelay(t *testing.T) {
	onThreeVoters(t, func(d *failovers, leader, a, _ int) {
		leaveRelayed(d, leader, a)
		d.fail(leader, failKill)
	})
}

func TestMissedHeartbeatsHastenTheVerdictOnAVoter(t *testing.T) {
	const limit = 4300 * time.Millisecond // five heartbeats, a probe and the shortest suspicion
	onThreeVoters(t, func(d *failovers, leader, a, _ int) {
		for _, victim := range []int{a, leader} {
			d.w.PowerCut(victim)
			d.within("the voter is down", d.w.now, limit, func() bool {
				m, _ := d.w.referee.ledger.Directory().Member(d.w.referee.who[victim])
				return m.GetState() == directory.Down
			})
			d.repair(victim, failPower)
			d.wait(3 * time.Second)
		}
	})
}

func TestAStalledStreamBacksOffAsOnLinux(t *testing.T) {
	var stalled time.Duration
	for _, want := range []time.Duration{200, 400, 800, 1600, 3200, 6400, 10_000} {
		stalled += backOff(resend, stalled, stallLimit)
		if stalled != want*time.Millisecond {
			t.Fatalf("a retransmission after %v, want %v", stalled, want*time.Millisecond)
		}
	}
}

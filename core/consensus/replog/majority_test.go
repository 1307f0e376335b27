package replog

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/consensus/placement"
)

var everyCase = flag.Bool("every-case", false, "enumerate all changes of voters, instead of a sample")

// A seat is the state of a voter.
type seat struct {
	down bool
	wish placement.Wish
}

// seatings returns all combinations of n voters with a working majority. The first leads; the
// order of the others does not matter.
func seatings(n int) (all [][]seat) {
	var extend func(seats []seat, least, down int)
	extend = func(seats []seat, least, down int) {
		if len(seats) == n {
			all = append(all, slices.Clone(seats))
			return
		}
		for kind := least; kind < 6 && down+kind/3 <= n/2; kind++ {
			extend(append(seats, seat{kind >= 3, placement.Wish(kind % 3)}), kind, down+kind/3)
		}
	}
	for wish := range placement.Excluded {
		extend([]seat{{wish: wish}}, 0, 0)
	}
	return all
}

// A voterCommand is what an administrator does. A leave begins like a forced demotion.
type voterCommand struct {
	name string
	do   func(*world)
}

func voterCommands(seats []seat) []voterCommand {
	list := []voterCommand{
		{"join", func(w *world) { w.join() }},
		{"promote a new member", func(w *world) { w.join().wish = placement.Promoted }},
	}
	for _, n := range []int{1, 3, 5, 7} {
		list = append(list, voterCommand{fmt.Sprint("set ", n), func(w *world) { w.target = n }})
	}
	for i, s := range seats {
		if i > 1 && s == seats[i-1] {
			continue
		}
		for wish := range placement.Excluded + 1 {
			if wish != s.wish {
				list = append(list, voterCommand{fmt.Sprintf("wish %d for %d", wish, i), func(w *world) { w.sites[i].wish = wish }})
			}
		}
		if s.down {
			list = append(list, voterCommand{fmt.Sprint("forget ", i), func(w *world) { w.sites[i].left = true }})
		}
	}
	return list
}

// The command comes before the failures are noticed, soon after, or when the dead are due to be
// replaced.
func TestNoChangeOfVotersDestroysAWorkingMajority(t *testing.T) {
	stride, cases := 23, 0
	if *everyCase {
		stride = 1
	} else if testing.Short() {
		stride = 211
	}
	for _, n := range []int{1, 3, 5, 7} {
		for _, seats := range seatings(n) {
			for _, command := range voterCommands(seats) {
				for _, after := range []time.Duration{0, 1100 * time.Millisecond, 2100 * time.Millisecond} {
					if cases++; cases%stride == 0 {
						t.Run(fmt.Sprint(seats, command.name, after), func(t *testing.T) { survive(newWorld(t, uint64(cases)), seats, command, after) })
					}
				}
			}
		}
	}
	t.Logf("%d of %d cases", cases/stride, cases)
}

func survive(w *world, seats []seat, command voterCommand, after time.Duration) {
	w.opt.Voters, w.opt.ReplaceAfter, w.target = len(seats), time.Second, len(seats)
	w.cluster(len(seats))
	for i, s := range seats {
		w.sites[i].wish = s.wish
		if s.down {
			w.crash(w.sites[i], false)
			w.sites[i].noticed = w.now.Add(time.Second)
		}
	}
	w.run(after)
	command.do(w)
	w.tellPeers(0)
	w.run(2200 * time.Millisecond)
	w.until("the change is complete", 10*time.Second, func() bool { return w.leader() != nil && w.leader().log.Settled() })
	w.commit("x")
	if n := len(w.leader().log.Voters()); n > w.target || n%2 == 0 {
		w.t.Errorf("%d voters\n%s", n, w.describe())
	}
}

func TestAVoterThatHasLostItsLogIsReplacedAtOnce(t *testing.T) {
	w := newWorld(t, 40)
	w.cluster(3)
	wiped := w.follower()
	w.crash(wiped, true)
	wiped.raft, wiped.disk = 200, medium{}
	w.start(wiped)
	w.until("it votes under its new ID", 2*time.Second, func() bool { return w.isVoter(wiped) && w.votersAre(3)() })
	if !strings.Contains(fmt.Sprint(w.notes), fmt.Sprint(wiped.n, " votes again: it had lost its log")) {
		t.Error(w.notes)
	}
}

func TestAJointConfigurationEndsAfterAFailedTransfer(t *testing.T) {
	w := newWorld(t, 41)
	w.opt.Voters = 5
	w.cluster(5)
	leader, heir := w.leader(), w.sites[1]
	last := leader.log.LastIndex()
	w.aim(3)
	w.until("the change is proposed", time.Second, func() bool {
		return leader.log.LastIndex() > last && changesConf(leader.log.EntryAt(leader.log.LastIndex()))
	})
	w.cut = func(a, b int) bool { return a == heir.n || b == heir.n }
	w.step(leader, Transfer{To: heir.raft})
	w.until("it is applied", time.Second, leader.log.Joint)
	w.until("it is complete", 5*time.Second, func() bool { return !leader.log.Joint() })
}

func TestTheLeaderOfTwoMembersSurvivesTheOther(t *testing.T) {
	w := newWorld(t, 42)
	w.cluster(3)
	w.sites[2].left = true
	w.tellPeers(0)
	w.run(time.Second)
	w.crash(w.sites[1], true)
	w.commit("x")
}

func TestTheLargerZoneSurvivesACutAfterItsReboots(t *testing.T) {
	w := zoned(t, "x", "x", "y", "x", "y")
	w.crash(w.sites[1], true)
	w.crash(w.sites[3], true)
	w.until("the smaller zone stands in", time.Minute, func() bool { return w.votingZones() == "xyy" })
	w.start(w.sites[1])
	w.start(w.sites[3])
	w.run(12 * time.Second)
	w.cut = func(a, b int) bool { return w.sites[a-1].zone != w.sites[b-1].zone }
	w.commit("x")
}

func TestRemovingTheLeaderCostsNoElectionTimeout(t *testing.T) {
	w := newWorld(t, 43)
	w.cluster(4)
	old := w.leader()
	w.wish(old, placement.Demoted)
	w.until("it steps down", 5*time.Second, func() bool { return w.leader() != old })
	w.until("another leads", DefaultTick, func() bool { return w.leader() != nil })
}

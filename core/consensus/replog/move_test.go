package replog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hb/core"
	"hb/core/consensus/placement"
)

// zoned returns a cluster whose first three sites vote, with a zone for each site.
func zoned(t *testing.T, zones ...string) *world {
	w := newWorld(t, 30)
	w.cluster(3)
	for range len(zones) - 3 {
		w.join()
	}
	for i, s := range w.sites {
		s.zone = zones[i]
	}
	w.tellPeers(0)
	return w
}

// votingZones returns the zones of the voters, sorted.
func (w *world) votingZones() string {
	var zones []string
	for _, s := range w.sites {
		if w.isVoter(s) {
			zones = append(zones, s.zone)
		}
	}
	slices.Sort(zones)
	return strings.Join(zones, "")
}

// staysAsItIs fails if the log grows or another term begins.
func (w *world) staysAsItIs(d time.Duration) {
	w.t.Helper()
	entries, terms := len(w.agreed), len(w.leaders)
	w.run(d)
	if len(w.agreed) != entries || len(w.leaders) != terms {
		w.t.Fatalf("%d more entries, %d more terms\n%s", len(w.agreed)-entries, len(w.leaders)-terms, w.describe())
	}
}

func TestVotesSpreadOverZonesOneAtATime(t *testing.T) {
	w := zoned(t, "x", "x", "x", "y", "z")
	leader := w.leader()
	w.staysAsItIs(9 * time.Second)
	w.until("one vote has moved", 3*time.Second, func() bool { return w.votingZones() == "xxy" })
	w.run(time.Second)
	w.staysAsItIs(8 * time.Second)
	w.until("both have", 3*time.Second, func() bool { return w.votingZones() == "xyz" && w.level() })
	w.staysAsItIs(time.Minute)
	if w.leader() != leader || !leader.log.Settled() {
		t.Error(w.describe())
	}
}

func TestNoVoteMovesWhileAVoterIsDownOrHasJustComeBack(t *testing.T) {
	w := zoned(t, "x", "x", "y", "z")
	for range 6 {
		w.crash(w.sites[2], true)
		w.staysAsItIs(4 * time.Second)
		w.start(w.sites[2])
		w.staysAsItIs(8 * time.Second)
	}
	w.until("a vote moves once it stays", 5*time.Second, func() bool { return w.votingZones() == "xyz" })
}

func TestATransientVoterLosesItsVoteAlthoughItIsNeverUpOrDownForLong(t *testing.T) {
	w := zoned(t, "", "", "", "", "")
	flapper := w.follower()
	flapper.flaps, w.sites[3].flaps = true, true
	for range 3 {
		w.crash(flapper, true)
		w.run(3 * time.Second)
		w.start(flapper)
		w.run(3 * time.Second)
	}
	if w.isVoter(flapper) || !w.isVoter(w.sites[4]) {
		t.Error(w.describe())
	}
}

func TestATransientLeaderHandsOverAndLosesItsVote(t *testing.T) {
	w := zoned(t, "", "", "", "")
	leader := w.leader()
	leader.flaps = true
	w.tellPeers(0)
	w.until("the member votes", 30*time.Second, func() bool { return w.isVoter(w.sites[3]) && w.level() })
	if w.isVoter(leader) || len(w.leaders) != 2 {
		t.Error(w.describe())
	}
}

func TestAMoveToAMemberThatDoesNotCatchUpIsNotTriedAgainSoon(t *testing.T) {
	w := zoned(t, "x", "x", "y", "z")
	w.cut = func(from, to int) bool { return from == 4 || to == 4 }
	w.run(40 * time.Second)
	w.staysAsItIs(9 * time.Minute)
	w.cut = nil
	w.until("it votes", 2*time.Minute, func() bool { return w.votingZones() == "xyz" })
}

func TestADeadVoterIsReplacedFromItsZone(t *testing.T) {
	w := zoned(t, "x", "y", "z", "x", "y", "z")
	w.run(15 * time.Second)
	w.crash(w.sites[2], true)
	w.until("it is replaced", 15*time.Second, func() bool { return w.votingZones() != "" && !w.isVoter(w.sites[2]) })
	if got := w.votingZones(); got != "xyz" {
		t.Errorf("the voters are in %s", got)
	}
}

func TestMovesAndWishesComeToRestTogether(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: moves of votes beside random wishes are NOT tested in this run")
	}
	rapid.Check(t, func(rt *rapid.T) {
		w := newWorld(t, rapid.Uint64().Draw(rt, "seed"))
		w.cluster(rapid.IntRange(3, 8).Draw(rt, "members"))
		w.target = rapid.SampledFrom([]int{3, 5}).Draw(rt, "target")
		for _, s := range w.sites {
			s.zone = rapid.SampledFrom([]string{"x", "y", "z", ""}).Draw(rt, "zone")
			s.flaps = rapid.Bool().Draw(rt, "transient")
			s.wish = rapid.SampledFrom([]placement.Wish{placement.Auto, placement.Auto, placement.Auto, placement.Promoted, placement.Demoted}).Draw(rt, "wish")
		}
		w.tellPeers(0)
		w.run(2 * time.Minute)
		w.staysAsItIs(30 * time.Second)
		if !w.votersAre(w.places())() {
			rt.Fatal(w.describe())
		}
		w.checkWishes(rt)
	})
}

// BenchmarkReviewOfVoters measures what a leader of 500 does at each tick.
func BenchmarkReviewOfVoters(b *testing.B) {
	for _, zones := range [][]string{{"", "", ""}, {"x", "y", "z"}} {
		b.Run(fmt.Sprintf("zones=%s", strings.Join(zones, "")), func(b *testing.B) {
			w := zoned(&testing.T{}, zones...)
			l := w.leader().log
			var list []Peer
			for i := range 500 {
				list = append(list, Peer{Raft: core.RaftID(101 + i), Node: core.NodeID(1 + i), Up: true, Zone: zones[i%3]})
			}
			l.setPeers(Peers{List: list})
			l.now = l.now.Add(time.Minute)
			for b.Loop() {
				l.voters.due = true
				l.manageVoters()
			}
		})
	}
}

package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hb/core"
)

// parse reads members, numbered from 1. Each is its zone, in upper case for a voter; v and V
// have none. Marks follow: * leader, ! fixed, ~ transient, - unhealthy.
func parse(text string) (members []Member) {
	for i, word := range strings.Fields(text) {
		zone := strings.ToLower(word[:1])
		members = append(members, Member{
			ID: core.RaftID(i + 1), Zone: strings.TrimPrefix(zone, "v"), Voter: zone != word[:1], Leader: strings.Contains(word, "*"),
			Fixed: strings.Contains(word, "!"), Transient: strings.Contains(word, "~"), Healthy: !strings.Contains(word, "-"),
		})
	}
	return members
}

func TestNext(t *testing.T) {
	for _, c := range []struct {
		name, members string
		from, to      core.RaftID
	}{
		{"to an empty zone", "X* X Y x y z", 2, 6},
		{"to a second zone", "X* X X y", 2, 4},
		{"two zones are as even as they get", "X* X Y y", 0, 0},
		{"the leader's vote moves last", "X* X! Y z", 1, 4},
		{"fixed voters stay", "X*! X! Y z", 0, 0},
		{"a fixed member gets no vote", "X* X Y z!", 0, 0},
		{"an unhealthy member gets no vote", "X* X Y z-", 0, 0},
		{"an unhealthy voter stops moves", "X* X Y- z", 0, 0},
		{"even its own", "X* X- Y z", 0, 0},
		{"unless it is transient", "V* V~- V v", 2, 4},
		{"and the only one", "V* V~- V~- v", 0, 0},
		{"no zone is not another zone", "X* X X v", 0, 0},
		{"nor one zone", "V* V V x y", 0, 0},
		{"not to a transient member for a zone", "X* X Y z~", 0, 0},
		{"a transient voter's successor is in its zone", "X* Y Z~ v x z", 3, 6},
		{"a transient voter keeps a majority from a zone", "X* Y Z~ x", 0, 0},
		{"but transient voters keep no majority", "X* Y~ Z~ x", 2, 4},
		{"a single voter stays", "X*~ y", 0, 0},
	} {
		if m := Next(parse(c.members)); m.From.ID != c.from || m.To.ID != c.to {
			t.Errorf("%s: in %s the vote of %d moves to %d, want %d to %d", c.name, c.members, m.From.ID, m.To.ID, c.from, c.to)
		}
	}
}

func TestMajority(t *testing.T) {
	for members, want := range map[string]string{
		"X X X y z": "x3", "X X Y z!~": "x2", "X X V y": "x2", "X X X Y Y y z": "x3",
		"X X Y x y": "0", "X X Y z-": "0", "X X X v v": "0", "V V V x y z": "0", "X y z": "0", "X Y Z x": "0", "": "0",
	} {
		if zone, votes := Majority(parse(members)); fmt.Sprintf("%s%d", zone, votes) != want {
			t.Errorf("Majority(%s) = %q, %d, want %s", members, zone, votes, want)
		}
	}
}

// draw returns a cluster whose first members vote. Each mark is on about a quarter of them.
func draw(t *rapid.T, zones []string, marks string) []Member {
	voters := rapid.SampledFrom([]int{1, 3, 5, 7}).Draw(t, "voters")
	var words []string
	for i := range voters + rapid.IntRange(0, 8).Draw(t, "others") {
		word := rapid.SampledFrom(zones).Draw(t, "zone")
		if i < voters {
			word = strings.ToUpper(word)
		}
		for _, mark := range marks {
			if rapid.IntRange(0, 3).Draw(t, string(mark)) == 3 {
				word += string(mark)
			}
		}
		words = append(words, word)
	}
	words[0] += "*"
	return parse(strings.Join(words, " "))
}

// settle carries out moves until there is none, and calls check after each. A leader whose
// vote is to move hands over to any other voter, who decides anew.
func settle(t *rapid.T, members []Member, check func(before []Member, m Move)) {
	seen := map[string]bool{}
	for m := Next(members); m != (Move{}); m = Next(members) {
		if seen[fmt.Sprint(members)] {
			t.Fatalf("the moves come back to %v", members)
		}
		seen[fmt.Sprint(members)] = true
		if m.From.Leader {
			heirs := slices.DeleteFunc(slices.Clone(members), func(v Member) bool { return !v.Voter || v.Leader })
			members[m.From.ID-1].Leader, members[rapid.SampledFrom(heirs).Draw(t, "heir").ID-1].Leader = false, true
			if again := Next(members); again.From.ID != m.From.ID {
				t.Fatalf("the leader handed over for %v, but the next wants %v", m, again)
			}
			continue
		}
		before := slices.Clone(members)
		members[m.From.ID-1].Voter, members[m.To.ID-1].Voter = false, true
		check(before, m)
	}
}

// count returns how many voters match.
func count(members []Member, match func(Member) bool) (n int) {
	for _, m := range members {
		n += btoi(m.Voter && match(m))
	}
	return n
}

func voting(members []Member) int { return count(members, func(Member) bool { return true }) }

// spare returns how many more voters may fail.
func spare(members []Member) int {
	return count(members, func(m Member) bool { return m.Healthy }) - voting(members)/2 - 1
}

// survivesAnyZone reports whether a majority is left when any one zone fails.
func survivesAnyZone(members []Member) bool {
	return !slices.ContainsFunc(members, func(lost Member) bool {
		return lost.Zone != "" && count(members, func(m Member) bool { return m.Zone != lost.Zone }) <= voting(members)/2
	})
}

func TestMovesEndAndNeverMakeTheClusterLessSafe(t *testing.T) {
	transient := func(m Member) bool { return m.Transient }
	rapid.Check(t, func(t *rapid.T) {
		members := draw(t, []string{"x", "x", "y", "z", "v"}, rapid.SampledFrom([]string{"~", "~!", "~!-"}).Draw(t, "marks"))
		settle(t, members, func(before []Member, m Move) {
			switch {
			case m.From.Fixed || m.To.Fixed:
				t.Fatalf("%v changes a fixed member", m)
			case voting(members) != voting(before):
				t.Fatalf("%v changes the number of voters", m)
			case spare(members) < spare(before): // a joint change needs a majority of both
				t.Fatalf("after %v, fewer voters may fail", m)
			case spare(members) != voting(members)/2:
				t.Fatalf("%v is made beside an unhealthy voter", m)
			case count(members, transient) > count(before, transient):
				t.Fatalf("%v adds a transient voter", m)
			case survivesAnyZone(before) && !survivesAnyZone(members) && count(before, transient) <= voting(before)/2:
				t.Fatalf("%v gives a zone the majority", m)
			}
		})
	})
}

func TestAZoneKeepsAMajorityOnlyIfItMust(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		members := draw(t, []string{"x", "x", "x", "y", "z", "w"}, "")
		exposed, possible := !survivesAnyZone(members), false
		for set := range 1 << len(members) {
			other := slices.Clone(members)
			for i := range other {
				other[i].Voter = set>>i&1 == 1
			}
			if possible = voting(other) == voting(members) && survivesAnyZone(other); possible {
				break
			}
		}
		if zone, _ := Majority(members); (zone != "") != (exposed && possible) {
			t.Fatalf("Majority is %q; a zone has one: %v, none need: %v", zone, exposed, possible)
		}
		settle(t, members, func([]Member, Move) {})
		if survivesAnyZone(members) != possible {
			t.Fatalf("the moves end at %v", members)
		}
	})
}

func TestWithoutZonesAndTransientMembersNothingMoves(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zone := rapid.SampledFrom([]string{"v", "x"}).Draw(t, "the only zone")
		if m := Next(draw(t, []string{zone}, "!-")); m != (Move{}) {
			t.Fatalf("got %v", m)
		}
	})
}

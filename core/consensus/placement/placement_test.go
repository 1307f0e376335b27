package placement

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hb/core"
)

// parse reads members, numbered from 1. Each is its zone, in upper case for a voter; v and V
// have none. The first leads. Marks follow: ! promoted, / demoted, # excluded, $ ephemeral,
// ~ intermittent, % impaired, ? just up, - just down, _ failed, 0 wiped, and + for each hour down.
func parse(text string) (all set) {
	for i, word := range strings.Fields(text) {
		has := func(marks string) bool { return strings.ContainsAny(word, marks) }
		zone := strings.ToLower(word[:1])
		c := &candidate{
			Member: Member{
				Raft: core.RaftID(i + 1), Node: core.NodeID(i + 1), Name: fmt.Sprint("n", i+1), Zone: strings.TrimPrefix(zone, "v"), Up: !has("-_0"),
				Impaired: has("%"), Ephemeral: has("$"), Intermittent: has("~"), Downtime: time.Duration(strings.Count(word, "+")) * time.Hour,
			},
			voter: zone != word[:1], leader: i == 0, steady: !has("?-_0"), failed: has("_0"), wiped: has("0"),
		}
		if at := strings.IndexAny(word, "!/#"); at >= 0 {
			c.Wish = Wish(1 + strings.IndexByte("!/#", word[at]))
		}
		all = append(all, c)
	}
	return all
}

func (s set) String() (text string) {
	for _, id := range slices.Sorted(slices.Values(s.ids())) {
		text += fmt.Sprint(int(id))
	}
	return text
}

func TestChoose(t *testing.T) {
	for _, c := range []struct {
		name, members string
		target        int
		want, says    string
	}{
		{"equal sets", "V V+ V v v", 3, "123", ""},
		{"growth spreads over zones", "X x x y y z?", 3, "146", "n6 gets a vote: the cluster is set to 3"},
		{"no even number", "V v", 3, "1", ""},
		{"to an empty zone", "X X Y x y z", 3, "136", "n6 takes the vote of n2: this spreads the voters better over the zones (hb voters promote n2 prevents this)"},
		{"to a second zone", "X X X y", 3, "124", ""},
		{"two equal zones", "X X Y y", 3, "123", ""},
		{"back to the larger zone", "X Y Y x x", 3, "124", "most permanent members"},
		{"members that are down count", "X X Y x_ x_ y y", 3, "123", ""},
		{"workers and laptops do not", "X X Y y y$ y~", 3, "123", ""},
		{"the leader's vote moves last", "X X! Y z", 3, "234", ""},
		{"promoted voters stay", "X! X! Y z", 3, "123", ""},
		{"no vote for the demoted, new or impaired", "X X Y z/ z? z%", 3, "123", ""},
		{"an unhealthy voter stops moves", "X X Y- z", 3, "123", ""},
		{"so does an impaired one", "X X Y% z", 3, "123", ""},
		{"or a second intermittent one", "V V V V~- V~- v", 5, "12345", ""},
		{"even its own", "X X- Y z", 3, "123", ""},
		{"unless it is intermittent", "V V~- V v", 3, "134", "down several times"},
		{"no zone is not another zone", "X X X v", 3, "123", ""},
		{"nor one zone", "V V V x y", 3, "123", ""},
		{"back from a member without a zone", "X Y V z", 3, "124", ""},
		{"permanence comes before zones", "X Y Z~ x", 3, "124", ""},
		{"a successor from the same zone", "X Y Z~ v x z", 3, "126", ""},
		{"hours down", "V V++ V v", 3, "134", "n2 was down for about 2h"},
		{"a single voter stays", "X~ y y", 1, "1", ""},
		{"unless it is ephemeral", "V$ v", 1, "2", "--forget-after"},
		{"workers yield together", "V V$ V$- v v", 3, "145", ""},
		{"workers fill the set number", "V v$ v$", 3, "123", ""},
		{"a worker stands in", "V V V_ v$", 3, "124", "n3 is down (hb voters demote n4 prevents this)"},
		{"but not for a majority", "V V$ V_ v$", 3, "123", ""},
		{"unless it is promoted", "V V$ V_ v$!", 3, "124", ""},
		{"or the voter is demoted", "V V$ V/ v$", 3, "124", "n3 is demoted"},
		{"a failed voter waits for a steady member", "V V V_ v?", 3, "123", ""},
		{"a wiped one does not", "V V V0 v?", 3, "124", "lost its log"},
		{"nor is it just removed", "V V V0", 3, "123", ""},
		{"shrinking drops the dead", "V V V V!- V!_", 3, "123", "n4 loses its vote"},
		{"and workers", "V$ V$ V", 1, "3", ""},
		{"but keeps a quorum", "V$ V$ V_", 1, "1", ""},
		{"if all leave, the leader stays", "V# V# V#", 3, "1", ""},
		{"also beside a dead voter", "V# V# V_", 3, "1", ""},
		{"the dead inherit no majority", "V V# V# V_ V_", 5, "1", "too few members"},
	} {
		p := choose(parse(c.members), c.target, true)
		if said := fmt.Sprint(p.moves(c.target)); p.next.String() != c.want || !strings.Contains(said, c.says) {
			t.Errorf("%s: %s becomes %v, want %s; %s", c.name, c.members, p.next, c.want, said)
		}
	}
}

func majorityOf(all set) (string, int) {
	var members []Member
	for _, c := range all {
		members = append(members, c.Member)
	}
	return Majority(members, all.filter(func(c *candidate) bool { return c.voter }).ids())
}

func TestMajority(t *testing.T) {
	for members, want := range map[string]string{
		"X X X y z": "x3", "X X Y z/~": "x2", "X X V y": "x2", "X X X Y Y y z": "x3",
		"X X Y x y": "0", "X X Y z-": "0", "X X X v v": "0", "V V V x y z": "0", "X y z": "0", "X Y Z x": "0", "": "0",
	} {
		if zone, votes := majorityOf(parse(members)); fmt.Sprintf("%s%d", zone, votes) != want {
			t.Errorf("Majority(%s) = %q, %d, want %s", members, zone, votes, want)
		}
	}
}

// draw returns a cluster whose first members vote. Each mark is on about a quarter of them.
func draw(t *rapid.T, voters int, zones, marks string) set {
	var words []string
	for i := range voters + rapid.IntRange(0, 5).Draw(t, "others") {
		word := rapid.SampledFrom(strings.Split(zones, "")).Draw(t, "zone")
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
	t.Log(words)
	return parse(strings.Join(words, " "))
}

// settle carries out plans until one changes nothing, and returns that.
func settle(t *rapid.T, all set, target int, check func(plan)) plan {
	for range 50 {
		p := choose(all, target, true)
		if !p.changes() {
			return p
		}
		check(p)
		leader := rapid.IntRange(0, len(p.next)-1).Draw(t, "leader")
		for _, c := range all {
			c.voter, c.leader = slices.Contains(p.next, c), c == p.next[leader]
		}
	}
	t.Fatal("the moves do not end")
	return plan{}
}

func TestMovesEndAndKeepAWorkingMajority(t *testing.T) {
	sizes := rapid.SampledFrom([]int{1, 3, 5, 7})
	works := func(s set) bool { return len(s.filter((*candidate).working)) >= s.majority() }
	rapid.Check(t, func(t *rapid.T) {
		all, target := draw(t, sizes.Draw(t, "voters"), "xxyzv", "!/$~%?-_++"), sizes.Draw(t, "target")
		settle(t, all, target, func(p plan) {
			if works(p.old) && !works(p.next) || len(p.next) < min(target, len(p.old)) {
				t.Fatalf("%v becomes %v", p.old, p.next)
			}
		})
	})
}

func count(s set, is func(*candidate) bool) int { return len(s.filter(is)) }

// fatalZone returns the zone whose loss would cost the quorum, or "".
func fatalZone(s set) string {
	for _, lost := range s {
		if lost.Zone != "" && count(s, func(c *candidate) bool { return c.Zone != lost.Zone }) <= len(s)/2 {
			return lost.Zone
		}
	}
	return ""
}

// flaws ranks a set of healthy voters that all have zones, as the package comment says.
func flaws(s, all set) []int {
	home := map[string]int{}
	for _, c := range all {
		home[c.Zone] += btoi(!c.Ephemeral && !c.Intermittent)
	}
	zone, neighbours := fatalZone(s), 0
	for _, a := range s {
		neighbours += count(s, func(b *candidate) bool { return a.Zone == b.Zone })
	}
	return []int{
		btoi(count(s, func(c *candidate) bool { return c.Ephemeral && c.Wish != Promoted }) > len(s)/2),
		-count(s, func(c *candidate) bool { return c.Wish == Promoted }),
		count(s, func(c *candidate) bool { return c.Ephemeral }),
		count(s, func(c *candidate) bool { return c.Intermittent }),
		btoi(zone != ""),
		btoi(zone != "" && count(all, func(c *candidate) bool { return home[c.Zone] > home[zone] }) > 0),
		neighbours,
	}
}

func TestNoMoveThatCanWaitMakesTheClusterLessSafe(t *testing.T) {
	unwell := func(c *candidate) bool { return !c.Up || !c.steady || c.Impaired }
	intermittent := func(c *candidate) bool { return c.Intermittent }
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.SampledFrom([]int{3, 5, 7}).Draw(t, "voters")
		all := draw(t, n, "xxyzv", rapid.SampledFrom([]string{"~", "~!", "~%", "~~-", "~?+"}).Draw(t, "marks"))
		settle(t, all, n, func(p plan) {
			wrong := ""
			switch promoted := func(c *candidate) bool { return c.Wish == Promoted }; {
			case len(p.next) != n:
				wrong = "changes the number of voters"
			case count(p.next, promoted) > count(p.old, promoted): // a wish does not wait
			case count(p.next, promoted) < count(p.old, promoted):
				wrong = "takes a promoted member's vote"
			case len(p.added()) != 1:
				wrong = "moves several votes"
			case count(p.next, unwell) > 0:
				wrong = "leaves an unhealthy voter"
			case count(p.next, intermittent) > count(p.old, intermittent):
				wrong = "adds an intermittent voter"
			case fatalZone(p.old) == "" && p.old.inZone("") == 0 && fatalZone(p.next) != "" && count(p.next, intermittent) == count(p.old, intermittent):
				wrong = "gives a zone the majority"
			}
			if wrong != "" {
				t.Fatalf("%v becomes %v, which %s", p.old, p.next, wrong)
			}
		})
	})
}

func TestAChangeWaitsForAMajorityOfTheNextVoters(t *testing.T) {
	var members []Member
	for _, m := range parse("V V V V# V#") {
		members = append(members, m.Member)
	}
	c, r := NewController(1, time.Minute), Raft{Voters: []core.RaftID{1, 2, 3, 4, 5}, Last: 7, Match: map[core.RaftID]uint64{}}
	c.SetMembers(0, members, 3, nil)
	if a := c.Step(0, r); !a.Probe {
		t.Fatalf("got %+v, want a probe", a)
	}
	r.Last++
	for _, id := range []core.RaftID{4, 5, 2} {
		r.Match[id] = r.Last
		c.Answered(1, id)
		if a := c.Step(1, r); (len(a.Remove) > 0) != (id == 2) {
			t.Errorf("after the answer of %d: %+v", id, a)
		}
	}
}

func TestAdviceNamesANamesakeByItsID(t *testing.T) {
	all := parse("V V V_ v")
	all[3].Name = all[2].Name
	if p := choose(all, 3, true); !strings.Contains(p.moves(3)[0].Text, "demote "+all[3].Node.String()) {
		t.Error(p.moves(3))
	}
}

func TestHealthyMembersEndAtTheBestOfAllSets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n, marks := rapid.SampledFrom([]int{3, 5, 7}).Draw(t, "voters"), rapid.SampledFrom([]string{"", "!$~"}).Draw(t, "marks")
		all := draw(t, n, rapid.SampledFrom([]string{"xy", "xxxyzw"}).Draw(t, "zones"), marks)
		p := settle(t, all, n, func(plan) {})
		for mask := range uint(1) << len(all) {
			if bits.OnesCount(mask) != n {
				continue
			}
			if other := all.filter(func(c *candidate) bool { return mask>>(c.Raft-1)&1 == 1 }); slices.Compare(flaws(other, all), flaws(p.next, all)) < 0 {
				t.Fatalf("the moves end at %v, but %v is better", p.next, other)
			}
		}
		if zone, _ := majorityOf(all); zone != "" && marks == "" {
			t.Fatalf("zone %s keeps a majority", zone)
		}
	})
}

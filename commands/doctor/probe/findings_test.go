package probe

import (
	"fmt"
	"slices"
	"testing"

	"hb/core/api"
)

// meshWhere is a mesh of 128 members, of which some answered, and where packets pass.
func meshWhere(answered func(i int) bool, passes func(from, to int) bool) *matrix {
	const all = 128
	mesh, trip := &api.Mesh{}, 0.001
	for i := range all {
		mesh.Members = append(mesh.Members, api.MeshMember{Name: fmt.Sprintf("web%03d", i), Self: i == 0, Answered: answered(i)})
	}
	for from := range all {
		for to := range all {
			there, back := passes(from, to), passes(to, from)
			p := api.MeshPair{}
			if there && back && answered(from) {
				p.RTT = &trip
			}
			if answered(to) || there && back && answered(from) {
				p.Arrives = &there
			}
			if from != to {
				mesh.Pairs = append(mesh.Pairs, p)
			}
		}
	}
	return newMatrix(mesh)
}

func TestWhatIsWrongWithAMeshOfManyIsSaidOnce(t *testing.T) {
	all := func(int) bool { return true }
	but := func(not ...int) func(int) bool { return func(i int) bool { return !slices.Contains(not, i) } }
	clear := func(int, int) bool { return true }
	for _, c := range []struct {
		what     string
		answered func(int) bool
		passes   func(from, to int) bool
		well     int
		want     []string
	}{
		{"all is well", all, clear, 128, nil},
		{"nobody but this node told in time, and all answer its pings", func(i int) bool { return i == 0 }, clear, 1,
			[]string{"127 of 128 members did not tell in time whom they hear: web[001-127]"}},
		{"nobody told anything in time", func(int) bool { return false }, clear, 0,
			[]string{"128 of 128 members did not tell in time whom they hear: web[000-127]"}},
		{"this node is cut off", func(i int) bool { return i == 0 }, func(from, to int) bool { return false }, 1,
			[]string{"nobody answers this node: it is cut off, or all others are down"}},
		{"a third is behind a cut", func(i int) bool { return i < 80 }, func(from, to int) bool { return (from < 80) == (to < 80) }, 80,
			[]string{"48 members do not answer, and nobody hears them: they are down or cut off: web[080-127]"}},
		{"two racks do not reach each other, and others both", all, func(from, to int) bool { return !(from/10 == 3 && to/10 == 5 || from/10 == 5 && to/10 == 3) }, 118,
			[]string{"web[030-039] and web[050-059] do not hear each other"}},
		{"one host sends nothing to anybody but this node", all, func(from, to int) bool { return from != 7 || to == 0 }, 127,
			[]string{"what web007 sends does not arrive at web[001-006,008-127]; the other direction works"}},
		{"one direction between two, and one member is dead", but(9), func(from, to int) bool { return from != 9 && to != 9 && !(from == 4 && to == 70) }, 126,
			[]string{"web009 does not answer, and nobody hears it: it is down or cut off", "what web004 sends does not arrive at web070; the other direction works"}},
	} {
		m := meshWhere(c.answered, c.passes)
		if got := m.problems(); !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", c.what, got, c.want)
		}
		if got := m.healthy(m.losers()); got != c.well {
			t.Errorf("%s: %d members are well, not %d", c.what, got, c.well)
		}
	}
}

func TestOfMoreFaultsThanAScreenHoldsTheFirstAreSaid(t *testing.T) {
	m := meshWhere(func(int) bool { return true }, func(from, to int) bool { return to != 2*from%128 })
	if got := m.problems(); len(got) != mostFindings+1 || got[mostFindings] != "52 more lines like these are left out; hb probe --mesh -o jsonl lists every pair" {
		t.Errorf("got %d lines, the last %q", len(got), got[len(got)-1])
	}
}

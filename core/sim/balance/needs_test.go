package balance

import (
	"cmp"
	"slices"
	"testing"

	"hb/core/wire"
)

// needy is usual with tasks that need processors and memory, up to half of what a member has.
func needy() Case {
	const gig = 1 << 30
	c := usual()
	c.Slots, c.High = 8, 4
	c.Has = []*wire.Amount{{Name: "mem", Amount: 32 * gig}}
	c.Needs = []Range{{Name: "cpus", Low: 1000, High: 4000}, {Name: "mem", Low: gig, High: 16 * gig}}
	return c
}

// TestTwoDimensionsArePackedNearTheBound is a small part of scripts/goals.
func TestTwoDimensionsArePackedNearTheBound(t *testing.T) {
	for _, size := range Sizes() {
		c := needy()
		c.Sizes = size
		hb := c.Run(nil)
		if hb.Ratio() > 1.1 || hb.Ratio() < 0.9999 {
			t.Errorf("%s: %v, %.3f times the bound", size, hb.Makespan, hb.Ratio())
		}
		for _, c.Policy = range []string{FirstFit, BestFit} {
			if other := c.Run(nil); other.Makespan <= hb.Makespan || other.Bound != hb.Bound {
				t.Errorf("%s: %s takes %v of %v, hb %v of %v", size, c.Policy, other.Makespan, other.Bound, hb.Makespan, hb.Bound)
			}
		}
	}
}

func TestNoMemberGivesMoreThanItHas(t *testing.T) {
	for _, policy := range Policies() {
		c := needy()
		c.Policy = policy
		w := newWorkload(&c)
		runs := c.runs(w, nil)
		slices.SortFunc(runs, func(a, b run) int { return cmp.Compare(a.start, b.start) })
		for k := range w.members {
			m := newOccupied(&w.members[k], w.has)
			for _, r := range runs {
				if r.member != k {
					continue
				}
				if m.until(r.start); !m.fits(w.tasks[r.task].need) {
					t.Fatalf("%s: at %v member %d begins a task that needs %v and has %v left", policy, r.start, k, w.tasks[r.task].need, m.free)
				}
				m.run(r.start, &w.tasks[r.task])
			}
		}
	}
}

func TestTheBoundCountsWhatIsShort(t *testing.T) {
	member := machine{slots: 4, speed: 1, spells: []spell{{rate: 1}}}
	has := amounts{4 * processor, 12}
	for what, c := range map[string]struct {
		need  amounts
		count int
		want  float64
	}{
		"processors":                          {amounts{2 * processor, 1}, 8, 4},
		"memory":                              {amounts{processor, 6}, 8, 4},
		"no two beside each other":            {amounts{processor, 7}, 8, 8},
		"two beside each other, and no three": {amounts{processor, 5}, 8, 4},
	} {
		w := &workload{members: []machine{member}, has: has}
		for range c.count {
			w.tasks = append(w.tasks, task{size: 1, need: c.need})
		}
		if got := w.bound().Seconds(); got < c.want-0.001 || got > c.want+0.001 {
			t.Errorf("%s: %.3f s, not %g", what, got, c.want)
		}
	}
}

func TestNeedsThatMakeNoSenseAreRefused(t *testing.T) {
	for what, needs := range map[string][]Range{
		"nobody has it": {{Name: "gpu", Low: 1, High: 1}}, "more than there is": {{Name: "cpus", Low: 1000, High: 9000}},
		"nothing": {{Name: "mem"}}, "the higher first": {{Name: "cpus", Low: 2000, High: 1000}},
		"twice": {{Name: "cpus", Low: 1000, High: 1000}, {Name: "cpus", Low: 1000, High: 2000}},
	} {
		c := needy()
		if c.Needs = needs; c.Check() == nil {
			t.Errorf("%s: it is taken", what)
		}
	}
	if c := needy(); c.Check() != nil {
		t.Error(c.Check())
	}
}

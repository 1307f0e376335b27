package health

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// rig shows a leading Monitor one member, once a second.
type rig struct {
	*Monitor
	now    core.Instant
	seen   Observation
	commit uint64
	down   bool
}

func newRig(inherited *wire.Health) *rig {
	r := &rig{Monitor: New(func(*wire.BrokenLink) bool { return true }), now: core.Instant(time.Hour), seen: Observation{Node: 2, Instance: 1}}
	r.Step(r.now, Led{Report: inherited})
	r.pass(time.Second, nil)
	return r
}

func (r *rig) pass(d time.Duration, each func()) {
	for range d / time.Second {
		if r.now = r.now.Add(time.Second); each != nil {
			each()
		}
		for _, f := range r.Step(r.now, Look{Members: []Observation{r.seen}, Commit: r.commit}) {
			_, down := f.(Down)
			r.down = r.down || down
		}
	}
}

func (r *rig) want(t *testing.T, v Verdict, impaired int) {
	t.Helper()
	if got := r.Verdict(2); got != v || len(r.Report().GetMembers()) != impaired {
		t.Fatalf("the verdict is %q and the report %v; want %q and %d members", got, r.Report(), v, impaired)
	}
}

func TestAMemberWithoutAPathIsAvoidedAndThenPutDown(t *testing.T) {
	r := newRig(nil)
	r.pass(downAfter-time.Second, func() { r.seen.NoPath += time.Second })
	if r.want(t, NoPath, 0); r.down {
		t.Fatal("it is down too soon")
	}
	if r.pass(time.Second, func() { r.seen.NoPath += time.Second }); !r.down {
		t.Fatal("it is not down")
	}
}

func TestOnlyALogThatStandsStillIsBehind(t *testing.T) {
	r := newRig(nil)
	r.pass(time.Minute, func() { r.commit, r.seen.Index, r.seen.At = r.commit+100, r.seen.Index+1, r.now })
	r.want(t, Working, 0)
	r.pass(time.Minute, nil) // no fresh word of it
	r.want(t, Working, 0)
	r.pass(time.Second, func() { r.seen.At = r.now })
	r.want(t, Behind, 1)
	r.pass(time.Minute, func() { r.seen.Index, r.seen.At = r.commit, r.now })
	r.want(t, Working, 0)
}

func TestAMemberThatDoesNotStartTasksIsTriedAgainEverLater(t *testing.T) {
	r := newRig(nil)
	for i, hold := range []time.Duration{holdFirst, 2 * holdFirst, 4 * holdFirst, holdMost, holdMost} {
		r.Step(r.now, Start{Node: 2})
		r.pass(hold-time.Second, nil)
		r.want(t, NotStarting, 1)
		r.pass(time.Second, nil)
		r.want(t, Working, min(i, 1)) // from the second miss on, time alone does not end the report
	}
	r.Step(r.now, Start{Node: 2, OK: true})
	r.pass(time.Second, nil)
	r.want(t, Working, 0)
	r.Step(r.now, Start{Node: 2})
	r.seen.Instance++
	r.pass(time.Second, nil)
	r.want(t, Working, 0)
}

func TestALinkIsReportedOnlyWhileItLasts(t *testing.T) {
	r := newRig(nil)
	say := func(links ...*wire.BrokenLink) { r.Step(r.now, Links{Node: 2, Links: links}) }
	count := func(want int, when string) {
		t.Helper()
		if got := len(r.Report().GetLinks()); got != want {
			t.Fatalf("%s the report has %d links", when, got)
		}
	}
	say(&wire.BrokenLink{A: 2, B: 3})
	r.pass(time.Second, nil)
	say()
	r.pass(time.Second, nil)
	count(0, "after a moment's fault")
	say(&wire.BrokenLink{A: 2, B: 3}, &wire.BrokenLink{A: 4, B: 5})
	r.pass(2*time.Second, nil)
	count(1, "of a member's own link and another's")
	r.pass(linksLast+dropAfter, nil)
	count(0, "when the member has stopped repeating it")
}

func TestANewLeaderKeepsTheLinksUntilItCouldHaveHeardOfThem(t *testing.T) {
	r := newRig(&wire.Health{Links: []*wire.BrokenLink{{A: 2, B: 3, Via: 1}}})
	if r.pass(inheritFor-2*time.Second, nil); len(r.Report().GetLinks()) != 1 {
		t.Fatal("the link is gone too soon")
	}
	if r.pass(time.Second, nil); r.Report() != nil {
		t.Fatal("the link stays")
	}
}

func TestSpareCountsVotersByTheirLinks(t *testing.T) {
	link := func(a, b, via uint64) *wire.BrokenLink { return &wire.BrokenLink{A: a, B: b, Via: via} }
	three, five := []core.NodeID{1, 2, 3}, []core.NodeID{1, 2, 3, 4, 5}
	for name, c := range map[string]struct {
		voters, absent []core.NodeID
		links          []*wire.BrokenLink
		want           int
	}{
		"whole":                {three, nil, nil, 1},
		"one absent":           {three, []core.NodeID{3}, nil, 0},
		"two absent":           {three, []core.NodeID{2, 3}, nil, -1},
		"a voter relays":       {three, nil, []*wire.BrokenLink{link(1, 3, 2)}, 0},
		"a non-voter relays":   {three, nil, []*wire.BrokenLink{link(1, 3, 9)}, 1},
		"the relay is absent":  {three, []core.NodeID{2}, []*wire.BrokenLink{link(1, 3, 2)}, -1},
		"only UDP is lost":     {three, nil, []*wire.BrokenLink{{A: 1, B: 3, UdpOnly: true}}, 1},
		"one link of five":     {five, nil, []*wire.BrokenLink{link(1, 5, 2)}, 2},
		"a star":               {five, nil, []*wire.BrokenLink{link(1, 2, 3), link(1, 4, 3), link(1, 5, 3), link(2, 4, 3), link(2, 5, 3), link(4, 5, 3)}, 0},
		"a ring":               {five, nil, []*wire.BrokenLink{link(1, 3, 2), link(1, 4, 5), link(2, 4, 3), link(2, 5, 1), link(3, 5, 4)}, 1},
		"no path to one voter": {three, nil, []*wire.BrokenLink{link(1, 3, 0), link(2, 3, 0)}, 0},
	} {
		if got := Spare(c.voters, func(id core.NodeID) bool { return !slices.Contains(c.absent, id) }, c.links); got != c.want {
			t.Errorf("%s: %d to spare, want %d", name, got, c.want)
		}
	}
}

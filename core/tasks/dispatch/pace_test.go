package dispatch

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// slowThird is a desk on which the third of five members has turned out to be three times slower than
// its like, by runs of all of them.
func slowThird(t *testing.T) *desk {
	d := newDesk(t, 1, 1, 1, 1, 1)
	for round := range paceRuns {
		for i, name := range []string{"web1", "web2", "web3", "web4", "web5"} {
			takes := time.Second
			if name == "web3" {
				takes = 3 * time.Second
			}
			d.teach(1+10*round+i, 1, "a", name, takes)
		}
	}
	return d
}

// slower is how many times slower than another a member counts.
func (d *desk) slower(a, b int) float64 { return d.hosts[a-1].slowness() / d.hosts[b-1].slowness() }

// TestAMemberThatAloneHasRunsIsAsFastAsBefore has a job run on one member only, where it takes as
// long as it did, or longer, or less.
func TestAMemberThatAloneHasRunsIsAsFastAsBefore(t *testing.T) {
	for _, member := range []int{1, 3} {
		for _, grown := range []float64{0.5, 1, 3} {
			d := slowThird(t)
			before, demand := d.slower(member, 2), d.history.demand(named("a"))
			takes := d.hosts[member-1].slowness() * demand * grown
			for n := range 5 {
				d.teach(1000+100*n, HistoryRuns, "a", d.hosts[member-1].name, time.Duration(takes*float64(time.Second)))
				if now := d.slower(member, 2); math.Abs(now/before-1) > 0.01 {
					t.Fatalf("after %d runs that take %g times as long, member %d is %.2f times slower than its like: it was %.2f",
						(n+1)*HistoryRuns, grown, member, now, before)
				}
			}
			if got := d.history.demand(named("a")) / demand; math.Abs(got/grown-1) > 0.01 {
				t.Errorf("the job takes %g times as long, on member %d, and is said to take %.2f times as long", grown, member, got)
			}
		}
	}
}

// TestRunsThatVaryDoNotChangeWhatIsKnownOfALoneMember has them take a fifth more or less.
func TestRunsThatVaryDoNotChangeWhatIsKnownOfALoneMember(t *testing.T) {
	d, luck := slowThird(t), rand.New(rand.NewPCG(1, 2))
	before := d.slower(3, 2)
	for n := range 300 {
		d.teach(1000+n, 1, "a", "web3", time.Duration(3*math.Exp(0.2*luck.NormFloat64())*float64(time.Second)))
	}
	if now := d.slower(3, 2) / before; now < 0.9 || now > 1.1 {
		t.Fatalf("it counts %.2f times as slow as before", now)
	}
}

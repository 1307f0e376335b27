package balance

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// alike are so many runs of one name on members of one slot each, all as long as expected.
func alike(runs int, speeds ...float64) *workload {
	w := &workload{has: amounts{processor}}
	for _, speed := range speeds {
		w.members = append(w.members, machine{slots: 1, speed: speed, spells: []spell{{rate: 1}}})
	}
	for range runs {
		w.tasks = append(w.tasks, task{name: "job", typical: 10, need: amounts{processor}})
	}
	return w.expected(10)
}

// TestThePossibleIsTheMeanWhereThereIsNoChoice compares it with the longest of runs that all begin
// at once on members of one speed, for which the mean is the integral of 1-F(t)^n.
func TestThePossibleIsTheMeanWhereThereIsNoChoice(t *testing.T) {
	for _, n := range []int{2, 8, 40} {
		speeds, mean := make([]float64, n), 0.0
		for i := range speeds {
			speeds[i] = 1
		}
		for at := 0.005; at < 50; at += 0.01 {
			mean += 0.01 * (1 - math.Pow(shorter(at/10), float64(n)))
		}
		w := alike(n, speeds...)
		if got := w.possible(w.bound()).Seconds(); got > mean || got < 0.93*mean {
			t.Errorf("%d runs: %.2f s, and they take %.2f s on average", n, got, mean)
		}
	}
}

// TestListSchedulingDoesNotBeatThePossible gives each run to the member that is free first, and to
// the fastest of several (Graham, 1969).
func TestListSchedulingDoesNotBeatThePossible(t *testing.T) {
	const loads = 4000
	for _, runs := range []int{3, 5, 7, 12} {
		w, luck, mean := alike(runs, 2, 1.5, 1), rand.New(rand.NewPCG(1, 2)), 0.0
		for range loads {
			last, free := 0.0, make([]float64, len(w.members))
			for range runs {
				first := slices.Index(free, slices.Min(free))
				free[first] += 10 * off(luck, runsVary) / w.members[first].speed
				last = max(last, free[first])
			}
			mean += last / loads
		}
		if least := w.possible(w.bound()).Seconds(); mean < 0.995*least {
			t.Errorf("%d runs: %.2f s on average, and no policy can have less than %.2f s", runs, mean, least)
		}
	}
}

// TestTheBestPolicyForTwoRunsDoesNotBeatThePossible finds it among all that there are. On two slots
// the first of two runs begins at once, on either. The second begins there once that has ended, or
// on the other: then, or at a moment while the first still runs, and nothing is learned before.
func TestTheBestPolicyForTwoRunsDoesNotBeatThePossible(t *testing.T) {
	const quantiles = 40
	takes := make([]float64, quantiles) // each as likely
	for i, at := 0, 0.0; i < quantiles; at += 0.01 {
		for ; i < quantiles && shorter(at/10) > (float64(i)+0.5)/quantiles; i++ {
			takes[i] = at
		}
	}
	for _, speeds := range [][2]float64{{1, 1}, {1.5, 1}, {2, 1}, {3, 1}, {8, 1}} {
		best := math.Inf(1)
		for first := range speeds {
			for begins := 0.0; begins < 30; begins += 0.25 {
				mean, here, there := 0.0, speeds[first], speeds[1-first]
				for _, one := range takes {
					for _, two := range takes {
						ends := one / here
						if begins < ends {
							ends = max(ends, begins+two/there)
						} else {
							ends += two / max(here, there)
						}
						mean += ends / quantiles / quantiles
					}
				}
				best = min(best, mean)
			}
		}
		w := alike(2, speeds[:]...)
		if least := w.possible(w.bound()).Seconds(); best < least || least < 0.8*best {
			t.Errorf("speeds %v: the best policy takes %.2f s on average, and none can take less than %.2f s", speeds, best, least)
		}
	}
}

// TestNoPolicyBeatsThePossible draws again and again how long the runs of the longest name take,
// and after each draw has as much longer what was shorter, so that few draws tell the mean. It also
// has hb's choice know the speeds and what is typical of each name.
func TestNoPolicyBeatsThePossible(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("SKIPPED by -short: the bound on all policies is NOT tested in this run")
	}
	const loads, taught = 12, "hb, taught"
	for _, high := range []float64{1, 8} {
		for _, policy := range append(Policies(), taught) {
			c := usual()
			c.Policy, c.Members, c.High, c.Sizes, c.Estimates, c.Seed = policy, 5, high, Pareto, Learned, 16
			w, luck := newWorkload(&c), rand.New(rand.NewPCG(1, 2))
			if policy == taught {
				c.Policy = HB
				for i := range w.tasks {
					w.tasks[i].weight = w.tasks[i].typical / c.ordinary()
				}
				for i := range w.members {
					w.members[i].told = 1
				}
			}
			least, longest, mean := w.possible(w.bound()), w.longest().typical, 0.0
			for n := range loads {
				for i := range w.tasks {
					if task := &w.tasks[i]; task.typical == longest && n%2 == 0 {
						task.size = longest * off(luck, runsVary)
					} else if task.typical == longest {
						task.size = longest * longest / task.size
					}
				}
				if n == 0 && w.possible(w.bound()) != least {
					t.Fatalf("%v is possible, and something else if the same runs take longer or shorter", least)
				}
				mean += makespan(c.runs(w, nil)).Seconds() / loads
			}
			t.Logf("speeds 1-%g, %s: %.3f times what is possible", high, policy, mean/least.Seconds())
			if mean < least.Seconds() {
				t.Errorf("speeds 1-%g, %s: %.2f s on average, and no policy can take less than %v", high, policy, mean, least)
			}
		}
	}
}

// TestAWorsePolicyMissesThePossible is what the goal of learned loads must still notice.
func TestAWorsePolicyMissesThePossible(t *testing.T) {
	for _, policy := range []string{Random, RoundRobin, LeastLoaded, TwoChoices, FirstFit} {
		for _, size := range Sizes() {
			const runs, most = 5, 1.12
			mean := 0.0
			for seed := range uint64(runs) {
				c := usual()
				c.Policy, c.Sizes, c.Estimates, c.Seed = policy, size, Learned, seed
				r := c.Run(nil)
				mean += float64(r.Makespan) / float64(r.Possible) / runs
			}
			if mean <= most {
				t.Errorf("%s, %s: only %.3f times what is possible", policy, size, mean)
			}
		}
	}
}

func TestWhatIsKnownNeedsNoOtherBound(t *testing.T) {
	told := usual()
	told.Estimates, told.Told = Learned, true
	for _, c := range []Case{usual(), told} {
		if w := newWorkload(&c); w.possible(time.Minute) != time.Minute {
			t.Errorf("%s: %v", c.Estimates, w.possible(time.Minute))
		}
	}
}

package balance

import (
	"flag"
	"slices"
	"testing"
	"time"
)

var (
	mixes    = flag.Uint64("mixes", 1000, "how many workloads to generate")
	firstMix = flag.Uint64("first-mix", 700_001, "the seed of the first; with -mixes 1, its attempts are logged")
)

// promisedWait is what hb-limits(7) gives as the wait for another member.
const promisedWait = 10 * time.Minute

// runMixes runs every step-th workload as change leaves it, and passes the outcome to judge. No
// warning may blame a sound member in any of them.
func runMixes(t *testing.T, step uint64, patterns []string, change func(*Mix), judge func(*Mix, *Outcome)) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the rule for failing members is NOT tested on generated workloads in this run")
	}
	for seed := *firstMix; seed < *firstMix+*mixes; seed += step {
		m := NewMix(seed, patterns)
		change(m)
		o := m.Run()
		for i := 0; *mixes == 1 && i < len(o.Attempts); i++ {
			took, r := m.result(o.Attempts[i])
			t.Logf("%+v: exit %d after %v", o.Attempts[i], r.Exit, took)
		}
		if m.Misblamed(o) {
			t.Errorf("%v: warnings %v", m, o.Warned)
		}
		judge(m, o)
	}
}

// hb-benchmarks(7) and scripts/README.md quote the results of these tests.
func TestGeneratedWorkloadsOnSoundMembersAreSeldomLate(t *testing.T) {
	t.Parallel()
	runs, late, worst := 0, 0, 0.0
	runMixes(t, 1, Patterns(), func(m *Mix) { m.Fault = Healthy }, func(m *Mix, o *Outcome) {
		runs++
		if o.Took <= m.TimeLimit(o) {
			return
		}
		late++
		plain := m.FirstFree(o)
		worst = max(worst, float64(o.Took-30*time.Second)/float64(plain))
		t.Logf("%v: %.0f s, on the first free slot %.0f s", m, o.Took.Seconds(), plain.Seconds())
	})
	t.Logf("%d of %d are late; the worst takes %.2f times as long plus 30 s", late, runs, worst)
	if 100*late > runs || worst > 2 {
		t.Error("want at most 1 % late, and none above twice the time plus 30 s")
	}
}

func TestGeneratedWorkloadsLoseFewLinesToABrokenMember(t *testing.T) {
	t.Parallel()
	patterns := []string{"none", "none", "none", "one", "a block", "a tenth", "a third", "half"}
	for retries, limit := range []float64{0.22, 0.05} {
		runs, sum := 0.0, 0.0
		runMixes(t, 1, patterns, func(m *Mix) {
			m.Fault, m.Faulty.Until, m.Outage, m.Busy, m.Retries = Fails, Forever, Span{}, 0, retries
		}, func(m *Mix, o *Outcome) {
			lost, good := m.Lost(o)
			runs, sum = runs+1, sum+float64(lost)/float64(max(1, good))
		})
		t.Logf("with %d retries, %.1f %% of the good lines are lost", retries, 100*sum/runs)
		if sum/runs > limit {
			t.Errorf("want at most %.0f %%", 100*limit)
		}
	}
}

func TestGeneratedWorkloadsWithAnyFaultEnd(t *testing.T) {
	t.Parallel()
	runMixes(t, 5, Patterns(), func(*Mix) {}, func(m *Mix, o *Outcome) {
		if m.Fault != Missing {
			return
		}
		// A command that cannot start is tried elsewhere. Only a line that has waited for that in vain is lost.
		first, waited := map[int]time.Duration{}, map[int]bool{}
		for _, a := range o.Attempts {
			if _, ok := first[a.Line]; !ok {
				first[a.Line] = a.Start
			}
			if a.Start-first[a.Line] >= promisedWait {
				waited[a.Line] = true
			}
		}
		if lost, _ := m.Lost(o); lost > len(waited) {
			t.Errorf("%v: %d good lines lost, and only %d have waited", m, lost, len(waited))
		}
	})
}

func TestAMemberThatTurnsSlowLosesARecurringJob(t *testing.T) {
	for seed := range uint64(12) {
		m := &Mix{Seed: seed, Slots: 1, Unit: time.Second, Mode: Recurring, Every: 10 * time.Second, Fault: TurnsSlow, Faulty: Span{600 * time.Second, Forever}}
		m.Lines, m.Busy, m.BusyFor = slices.Repeat([]Line{{Takes: time.Second}}, 90), 2*int(seed%2), m.Faulty.From
		for i := range m.Lines[:seed] { // the first runs make one member the favourite
			m.Lines[i].Takes += time.Duration(int(seed)-i) * time.Second / 5
		}
		if n := m.SlowRuns(m.Run()); n > 5 {
			t.Errorf("%v: %d slow runs in a row", m, n)
		}
	}
}

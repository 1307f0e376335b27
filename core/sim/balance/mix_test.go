package balance

import (
	"flag"
	"slices"
	"testing"
	"time"
)

var (
	mixes    = flag.Uint64("mixes", 300, "how many workloads to generate")
	firstMix = flag.Uint64("first-mix", 1, "the seed of the first; with -mixes 1, its attempts are logged")
)

func TestGeneratedWorkloads(t *testing.T) {
	count := *mixes
	if testing.Short() {
		count = 20
	}
	var sound, late, undecidable, broken, lossy, lines, proven int
	for seed := *firstMix; seed < *firstMix+count; seed++ {
		m := NewMix(seed)
		o := m.Run()
		for i := 0; count == 1 && i < len(o.Attempts); i++ {
			took, r := m.result(o.Attempts[i])
			t.Logf("%+v: exit %d after %v", o.Attempts[i], r.Exit, took)
		}
		if m.Misblamed(o) || m.SlowRuns(o) > 5 {
			t.Errorf("%v: warnings %v, %d slow runs in a row", m, o.Warned, m.SlowRuns(o))
		}
		if m.Fault == Healthy {
			sound++
			if o.Took > m.TimeLimit(o) {
				// If only one member has room, bad lines look like a broken member, and the list waits.
				late++
				if m.Busy == 2 && m.Pattern == "all" {
					undecidable++
				}
				t.Logf("%v: %.0f s, on the first free slot %.0f s", m, o.Took.Seconds(), m.FirstFree(o).Seconds())
			}
		}
		lost, limit := m.Lost(o)
		if m.Broken() {
			broken, lines = broken+1, lines+lost
			if o.Warned[2] {
				proven++
			}
			if lost > limit {
				lossy++
				t.Logf("%v: %d good lines lost, goal %d", m, lost, limit)
			}
			// Short tasks are granted ahead, and two more rounds may start before they are asked back.
			if lost > limit+2*m.Slots+1 || limit == 0 && lost > 0 {
				t.Errorf("%v: %d good lines lost", m, lost)
			}
		}
	}
	t.Logf("%d of %d sound workloads late; %d of %d broken ones above the goal, %d lines lost, %d warned of", late, sound, lossy, broken, lines, proven)
	if late-undecidable > sound/100 || lossy > broken/25 || proven < broken/4 {
		t.Error("want at most 1 % late and 4 % above the goal, and a quarter warned of")
	}
}

func TestAMemberThatTurnsSlowLosesARecurringJob(t *testing.T) {
	for seed := range uint64(12) {
		m := &Mix{Seed: seed, Slots: 1, Unit: time.Second, Every: 10 * time.Second, Fault: TurnsSlow, Faulty: Span{600 * time.Second, Forever}}
		m.Lines, m.Busy, m.BusyFor = slices.Repeat([]Line{{Takes: time.Second}}, 90), 2*int(seed%2), m.Faulty.From
		for i := range m.Lines[:seed] { // the first runs make one member the favourite
			m.Lines[i].Takes += time.Duration(int(seed)-i) * time.Second / 5
		}
		if n := m.SlowRuns(m.Run()); n > 5 {
			t.Errorf("%v: %d slow runs in a row", m, n)
		}
	}
}

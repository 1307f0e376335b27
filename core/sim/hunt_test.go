package sim

import (
	"testing"

	"hb/core/sim/simtest"
)

// TestHunt plays the first of the seeds that scripts/soak hunt plays by the thousand.
// With -v it prints how often the oracle has used each excuse.
func TestHunt(t *testing.T) {
	total := Excuses{}
	simtest.Each(t, simtest.Counts{Short: 4, Full: 100, First: 1}, func(t *testing.T, seed uint64) {
		excuses, err := Hunt(Options{Seed: seed, Trace: simtest.Trace()})
		if err != nil {
			t.Fatal(err)
		}
		for excuse, n := range excuses {
			total[excuse] += n
		}
	})
	for _, excuse := range sortedKeys(total) {
		t.Logf("excused\t%d\t%s", total[excuse], excuse)
	}
}

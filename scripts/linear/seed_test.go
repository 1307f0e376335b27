package linear

import (
	"runtime/debug"
	"testing"

	"hb/core/sim/simtest"
)

// The seeds follow the eight that core/sim runs. scripts/soak seeds runs more.
func TestSeedsWithLastingFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the seeds are NOT tested in this run")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // simulations are small and short-lived
	simtest.Each(t, simtest.Counts{Short: 4, Full: 50, First: 9}, func(t *testing.T, seed uint64) {
		o := SeedOptions(seed)
		o.Trace = simtest.Trace()
		report, err := Simulate(o)
		if err == nil {
			err = Replay(SeedOptions(seed), report)
		}
		if err != nil {
			t.Fatal(err)
		}
	})
}

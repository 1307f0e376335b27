package linear

import (
	"runtime/debug"
	"testing"
)

// The seeds follow the eight that core/sim/chaostest runs. scripts/soak seeds runs more.
func TestSeedsWithLastingFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the seeds are NOT tested in this run")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // simulations are small and short-lived
	const first, count = 9, 50
	for seed := uint64(first); seed < first+count; seed++ {
		report, err := Simulate(SeedOptions(seed))
		if err == nil {
			err = Replay(SeedOptions(seed), report)
		}
		if err != nil {
			t.Fatalf("%v\nreplay: scripts/soak seeds --seed %d --trace", err, seed)
		}
	}
}

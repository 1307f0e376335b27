package linear

import (
	"fmt"
	"runtime/debug"
	"testing"
)

// The seeds follow the eight that core/sim tests. scripts/soak seeds runs more.
func TestSeedsWithLastingFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the seeds are NOT tested in this run")
	}
	percent := debug.SetGCPercent(400) // simulations are small and short-lived
	t.Cleanup(func() { debug.SetGCPercent(percent) })
	const first, count = 9, 50
	for seed := uint64(first); seed < first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			report, err := Simulate(SeedOptions(seed))
			if err == nil {
				err = Replay(SeedOptions(seed), report)
			}
			if err != nil {
				t.Fatalf("%v\nreplay: scripts/soak seeds --seed %d --trace", err, seed)
			}
		})
	}
}

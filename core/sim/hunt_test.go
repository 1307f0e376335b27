package sim

import (
	"testing"

	"hb/core/sim/simtest"
)

// TestHunt plays the first of the seeds that scripts/soak hunt plays by the thousand.
func TestHunt(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 4, Full: 100, First: 1}, func(t *testing.T, seed uint64) {
		if err := Hunt(Options{Seed: seed, Trace: simtest.Trace()}); err != nil {
			t.Fatal(err)
		}
	})
}

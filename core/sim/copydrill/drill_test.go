package copydrill

import (
	"cmp"
	"flag"
	"maps"
	"os"
	"slices"
	"testing"
)

var (
	seeds = flag.Uint64("seeds", 0, "how many seeds TestSeeds runs")
	trace = flag.Uint64("seed", 0, "a seed whose trace TestSeeds prints")
)

func TestSeeds(t *testing.T) {
	if *trace != 0 {
		if _, broken := Run(*trace, os.Stdout); broken != nil {
			t.Fatal(broken)
		}
		return
	}
	n := uint64(300)
	if testing.Short() {
		n = 50
	}
	reached := map[string]int{}
	for seed := uint64(1); seed <= cmp.Or(*seeds, n); seed++ {
		r, broken := Run(seed, nil)
		if broken != nil {
			t.Errorf("-seed %d: %v", seed, broken)
		}
		for name, count := range map[string]int{
			"repairs": r.Repairs, "refusals": r.Refusals, "timeouts": r.Timeouts, "late hand-overs": r.LateHandOvers,
			"evictions": r.Evictions, "refused departures": r.KeptBack, "losses": r.Lost,
			"damaged copies": r.Damaged, "unmarked originals": r.Adopted, "aborted transfers": r.Aborts,
		} {
			reached[name] += count
		}
	}
	if slices.Contains(slices.Collect(maps.Values(reached)), 0) {
		t.Errorf("the seeds had %v, want some of each", reached)
	}
}

func TestASeedRepeatsItself(t *testing.T) {
	for seed := range uint64(10) {
		first, _ := Run(seed, nil)
		if second, _ := Run(seed, nil); first != second {
			t.Errorf("seed %d: got %+v, and then %+v", seed, first, second)
		}
	}
}

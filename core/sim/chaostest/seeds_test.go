package chaostest

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"
	"time"

	"hb/core/sim"
)

var (
	oneSeed  = flag.Uint64("seed", 0, "run this seed only")
	tracing  = flag.Bool("trace", false, "with -seed: print every event and effect")
	howMany  = flag.Uint64("seeds", 8, "how many seeds TestSeeds runs")
	duration = flag.Duration("simulate", time.Minute, "virtual time of each seed")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // a simulation has a small heap and much garbage
	m.Run()
}

// TestSeeds runs the first of the seeds that scripts/soak seeds runs by the thousand.
func TestSeeds(t *testing.T) {
	first := uint64(1)
	last := *howMany
	if testing.Short() {
		last = 1
	}
	if *oneSeed != 0 {
		first = *oneSeed
		last = *oneSeed
	}
	for seed := first; seed <= last; seed++ {
		o := sim.DrawOptions(seed)
		o.Time = *duration
		if *tracing {
			o.Trace = os.Stdout
		}
		report, err := sim.Run(o)
		if err != nil {
			t.Fatal(err)
		}
		if report.Tasks == 0 || report.Executions == 0 || report.Terms == 0 {
			t.Errorf("nothing happened: %+v", report)
		}
		o.Trace = nil
		if again, err := sim.Run(o); err != nil || again != report {
			t.Fatalf("two runs of seed %d differ: %+v and %+v (%v)", seed, report, again, err)
		}
	}
}

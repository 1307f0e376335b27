package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/sim/simtest"
	"hb/core/wire/released"
)

// A member of the last release stops at an entry or a snapshot with a field that it does not know.
func TestUnderFaultsAMixedClusterWritesOnlyWhatTheLastReleaseReads(t *testing.T) {
	release := released.Last(t)
	simtest.Each(t, simtest.Counts{Short: 2, Full: 12}, func(t *testing.T, n uint64) {
		faults := AllFaults()
		faults.Disaster = 0 // a restore would drop the log before it is looked at
		// Odd seeds keep their whole log.
		w := New(Options{Seed: 2*n + 1, Time: 45 * time.Second, Faults: faults})
		t.Cleanup(w.Close)
		for _, old := range []int{0, 2, 3} { // the operator removes two members at the end
			w.Install(old, core.Features(release.Level))
		}
		if _, err := w.run(); err != nil {
			t.Fatal(err)
		}
		wantReadable(t, w, release.Commit)
	})
}

// Each host gets the new program at its first restart, which the faults or the test bring about.
func TestUnderFaultsARollingUpgradeLosesNothing(t *testing.T) {
	release := released.Last(t)
	simtest.Each(t, simtest.Counts{Short: 2, Full: 12}, func(t *testing.T, seed uint64) {
		faults := AllFaults()
		faults.Disaster = 0
		w := New(Options{Seed: seed + 1, Time: 45 * time.Second, Faults: faults})
		t.Cleanup(w.Close)
		for i, h := range w.hosts {
			w.Install(i, core.Features(release.Level))
			w.after(time.Duration(10+5*i)*time.Second, func() {
				w.Install(i, core.FeaturesNow)
				if h.up() {
					w.Kill(i)
					w.Restart(i)
				}
			})
		}
		if _, err := w.run(); err != nil {
			t.Fatal(err)
		}
	})
}

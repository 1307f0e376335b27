package pooldrill

import (
	"runtime/debug"
	"testing"

	"hb/core/sim"
)

func TestWorkersBesideALiar(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // a simulation has a small heap and much garbage
	seeds := uint64(150)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		if err := sim.PoolDrill(sim.Options{Seed: 4*(seed/2) + seed%2}, &sim.Report{}); err != nil {
			t.Fatal(err)
		}
	}
}

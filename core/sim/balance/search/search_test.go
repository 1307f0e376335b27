package search

import (
	"cmp"
	"flag"
	"io"
	"os"
	"testing"

	"hb/core/sim/balance"
)

var (
	sites     = flag.Uint64("sites", 0, "how many sites to generate; the default depends on -short")
	firstSite = flag.Uint64("first-site", 1, "the seed of the first; with -sites 1, its run is traced")
)

func TestPlacementKeepsItsRulesAtGeneratedSites(t *testing.T) {
	count := cmp.Or(*sites, 400)
	if testing.Short() {
		count = cmp.Or(*sites, 30)
	}
	var trace io.Writer
	if count == 1 {
		trace = os.Stdout
		t.Log(balance.NewSite(*firstSite))
	}
	for seed := *firstSite; seed < *firstSite+count; seed++ {
		for _, f := range balance.NewSite(seed).Run(trace).Findings {
			t.Errorf("seed %d: %s: %s", seed, f.Rule, f.Detail)
		}
	}
	if t.Failed() && trace == nil {
		t.Log("to trace a seed: scripts/soak placement 1 SEED")
	}
}

// At these sites, a reservation that older tasks of its own job pass is on the member that another job needs.
func TestAReservationThatItsOwnJobPassesStarvesNoOtherJob(t *testing.T) {
	for _, seed := range []uint64{41210, 41350} {
		for _, f := range balance.NewSite(seed).Run(nil).Findings {
			t.Errorf("seed %d: %s: %s", seed, f.Rule, f.Detail)
		}
	}
}

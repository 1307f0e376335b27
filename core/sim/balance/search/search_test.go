package search

import (
	"cmp"
	"flag"
	"io"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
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
	results := runSites(*firstSite, count, trace)
	flagged := 0
	for i, result := range results {
		for _, f := range result.Findings {
			t.Errorf("seed %d: %s: %s", *firstSite+uint64(i), f.Rule, f.Detail)
		}
		flagged += min(1, len(result.Findings))
	}
	t.Logf("%d sites, %d flagged; the geometric mean of their times is %.3f s", count, flagged, meanSeconds(results))
	if t.Failed() && trace == nil {
		t.Log("to trace a seed: scripts/soak placement 1 SEED")
	}
}

// runSites runs the sites of consecutive seeds on all cores, and returns the results in the order of the seeds.
func runSites(first, count uint64, trace io.Writer) []balance.SiteResult {
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // a site keeps a few MiB, and makes much garbage
	results := make([]balance.SiteResult, count)
	var taken atomic.Uint64
	var group sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		group.Go(func() {
			for n := taken.Add(1); n <= count; n = taken.Add(1) {
				results[n-1] = balance.NewSite(first + n - 1).Run(trace)
			}
		})
	}
	group.Wait()
	return results
}

// meanSeconds returns the geometric mean of the times of those sites at which a task has ended.
func meanSeconds(results []balance.SiteResult) float64 {
	var logs, count float64
	for _, result := range results {
		if result.Took > 0 {
			logs += math.Log(result.Took.Seconds())
			count++
		}
	}
	return math.Exp(logs / count)
}

func TestSitesThatHaveShownAFault(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the sites that have shown a fault are NOT tested in this run")
	}
	tests := []struct {
		name  string
		seeds []uint64
	}{
		{"a reservation that its own job passes starves no other job", []uint64{41210, 41350}},
		{"a task that has let another go first still passes a later reservation", []uint64{250601}},
		{"the small lines of a list pass a later reservation only once", []uint64{271338}},
		{"a key stays reserved when its holder ends", []uint64{300133}},
		{"a key is reserved again if its holder was only slow", []uint64{306925}},
		{"small tasks have turns behind one that cannot fit", []uint64{100554}},
		{"small lines move from a slow link", []uint64{202336, 204412, 205801}},
		{"a second member is reserved", []uint64{203784, 233107, 233759, 255678}},
		{"files that fit nowhere keep no slot from others", []uint64{213244, 226160, 227156}},
		{"a line tries each empty disk", []uint64{220506, 222006, 228578, 229104, 229970}},
		{"a moved line does not wait for the member that it has left", []uint64{227394}},
		{"a task is not placed by the needs of another", []uint64{236764}},
		{"a line moves back from a slower link", []uint64{238236}},
		{"the wait for a roomier member begins beside a list with a key", []uint64{239367, 276027}},
		{"the wait for a roomier member begins for a small line, too", []uint64{3000488}},
		{"a full disk does not renew the wait for a faster member", []uint64{1001393}},
		{"a line does not fail while another disk has room", []uint64{3001593}},
		{"lines that fit nowhere do not hold a member back from the others", []uint64{7001026}},
		{"the reservation of a lower priority does not hold up that of a higher", []uint64{7002121}},
		{"a task does not wait for the memory of a member whose disk has refused it", []uint64{9000590}},
		{"large lines do not move to a member that has reported too much room", []uint64{10001485}},
		{"a new leader does not take an old load for a lack of memory", []uint64{10002514}},
		{"a task that was given back does not yield to a higher priority anew", []uint64{11001676}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			for _, seed := range test.seeds {
				for _, f := range balance.NewSite(seed).Run(nil).Findings {
					t.Errorf("seed %d: %s: %s", seed, f.Rule, f.Detail)
				}
				for _, f := range balance.NewCalmSite(seed).Run(nil).Findings {
					t.Errorf("the calm site of seed %d: %s: %s", seed, f.Rule, f.Detail)
				}
			}
		})
	}
}

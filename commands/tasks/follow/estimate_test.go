package follow

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A drawnList is a list whose lines have sizes, and the times at which they end on some slots.
type drawnList struct {
	name  string
	sizes []int64
	took  []time.Duration
	ends  []time.Duration
}

func drawSizes(r *rand.Rand) (name string, sizes []int64) {
	sizes = make([]int64, 100+r.IntN(2000))
	name = []string{"log-normal", "uniform", "two sizes", "few giants"}[r.IntN(4)]
	spread := 0.5 + 1.5*r.Float64()
	for i := range sizes {
		size := 1e5
		switch {
		case name == "log-normal":
			size *= math.Exp(spread * r.NormFloat64())
		case name == "uniform":
			size *= 2 * r.Float64()
		case name == "two sizes" && (i == 50 || r.IntN(20) == 0):
			size *= 80
		case name == "few giants" && (i == 50 || r.IntN(200) == 0):
			size *= 1000
		}
		sizes[i] = 2048 + int64(size)
	}
	return name, sizes
}

func drawList(seed uint64) drawnList {
	r := rand.New(rand.NewPCG(seed, 0))
	var l drawnList
	l.name, l.sizes = drawSizes(r)
	bySize := []float64{0, 0.5, 0.9, 1}[r.IntN(4)] // the share of an ordinary line's time that depends on its size
	noise := []float64{0, 0.1, 0.4}[r.IntN(3)]
	slots := make([]time.Duration, []int{1, 6, 24}[r.IntN(3)])
	order := make([]int, len(l.sizes))
	for i, size := range l.sizes {
		seconds := (1 - bySize + bySize*float64(size)/1e5) * math.Exp(noise*r.NormFloat64())
		l.took = append(l.took, time.Duration(seconds*float64(time.Second)))
		order[i] = i
	}
	largeFirst := r.IntN(4) > 0
	if largeFirst {
		slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(l.sizes[b], l.sizes[a]) })
	}
	l.ends = make([]time.Duration, len(l.sizes))
	for _, i := range order {
		free := slices.Index(slots, slices.Min(slots))
		slots[free] += l.took[i] + 5*time.Millisecond
		l.ends[i] = slots[free]
	}
	l.name += fmt.Sprintf(", %d lines, %d slots, %v by size, noise %v, large first %v", len(l.sizes), len(slots), bySize, noise, largeFirst)
	return l
}

// estimates calls check at a hundred moments of the list, if there is an estimate. It returns how often there was one.
func (l drawnList) estimates(check func(shown, left, whole time.Duration)) (count int) {
	order := make([]int, len(l.ends))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(l.ends[a], l.ends[b]) })
	e := newEstimate(l.sizes)
	whole := slices.Max(l.ends)
	for percent := range 100 {
		now := whole / 100 * time.Duration(percent)
		for len(order) > 0 && l.ends[order[0]] <= now {
			e.add(uint32(order[0]+1), l.took[order[0]], l.ends[order[0]])
			order = order[1:]
		}
		if shown, ok := e.left(); ok {
			check(shown, whole-now, whole)
			count++
		}
	}
	return count
}

func TestTheTimeLeftIsNearTheTruthOrAbsent(t *testing.T) {
	const (
		seeds  = 2000
		factor = 4
	)
	var shown, near int
	for seed := range uint64(seeds) {
		l := drawList(seed)
		wrong := ""
		shown += l.estimates(func(shown, left, whole time.Duration) {
			slack := whole / 10
			if shown > factor*left+slack || left > factor*shown+slack {
				wrong = fmt.Sprintf("said %v with %v of %v left", shown, left, whole)
			}
			if 2*shown <= 3*left && 2*left <= 3*shown {
				near++
			}
		})
		if wrong != "" {
			t.Errorf("seed %d (%s): %s", seed, l.name, wrong)
		}
	}
	t.Logf("an estimate was shown for %d %% of the time, and %d %% of those were within a half", shown/seeds, 100*near/shown)
	if shown < 50*seeds || near < shown*3/4 {
		t.Error("want an estimate for half of the time, and three quarters of those within a half")
	}
}

func TestLinesOfOneSizeAreCounted(t *testing.T) {
	for _, sizes := range [][]int64{nil, {4096, 4096, 4608}} {
		if newEstimate(sizes) != nil {
			t.Errorf("the sizes %v are weighed", sizes)
		}
	}
}

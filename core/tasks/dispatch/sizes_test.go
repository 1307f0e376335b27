package dispatch

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func listOf(sizes ...uint64) *wire.Spec {
	spec := job()
	spec.Array = uint32(len(sizes))
	spec.Items = &wire.Blob{Id: make([]byte, 32)}
	spec.LineWeights = wire.WeighLines(sizes)
	return spec
}

// playList runs a list to its end. It returns its lines in the order of their starts, and the seconds that it took.
func (d *desk) playList(n int, spec *wire.Spec, seconds func(line uint32, node uint64) float64) (order []uint32, took float64) {
	began := d.now
	starts := map[uint32]core.Instant{}
	d.submit(n, spec)
	d.settle()
	for !ledger.IsFinal(d.task(n).Status) && d.now.Sub(began) < time.Hour {
		for _, line := range d.state.OpenGrants() {
			if _, known := starts[line.N]; !known {
				starts[line.N] = d.now
				order = append(order, line.N)
			}
			a := ledger.OpenAttempt(line)
			if ran := d.now.Sub(starts[line.N]); ran.Seconds() >= seconds(line.N, a.Node) {
				result := &wire.Result{StartedNanos: 1, EndedNanos: 1 + int64(ran)}
				d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: line.Id, Fence: a.Fence, Result: result}}})
				d.settle()
			}
		}
		d.after(5 * time.Millisecond)
		d.settle()
	}
	return order, d.now.Sub(began).Seconds()
}

func TestLargeLinesStartFirstUnlessTheOrderMatters(t *testing.T) {
	inOrder := []uint32{1, 2, 3, 4, 5}
	for name, c := range map[string]struct {
		slots []int
		set   func(*wire.Spec)
		want  []uint32
	}{
		"two slots":      {[]int{2}, func(*wire.Spec) {}, []uint32{5, 2, 1, 3, 4}},
		"two members":    {[]int{1, 1}, func(*wire.Spec) {}, []uint32{5, 2, 1, 3, 4}},
		"any failures":   {[]int{2}, func(s *wire.Spec) { s.MaxFailures = -1 }, []uint32{5, 2, 1, 3, 4}},
		"one slot":       {[]int{1}, func(*wire.Spec) {}, inOrder},
		"--on":           {[]int{1, 4}, func(s *wire.Spec) { s.On = core.NodeID(1).String() }, inOrder},
		"--parallel":     {[]int{2}, func(s *wire.Spec) { s.Parallel = 2 }, inOrder},
		"--max-failures": {[]int{2}, func(s *wire.Spec) { s.MaxFailures = 3 }, inOrder},
		"--exclusive":    {[]int{2}, func(s *wire.Spec) { s.Exclusive = "k" }, inOrder},
		"--at-most":      {[]int{2}, func(s *wire.Spec) { s.AtMost = []*wire.Amount{{Name: "k", Amount: 2}} }, inOrder},
	} {
		spec := listOf(1000, 3000, 1023, 1150, 9000)
		c.set(spec)
		got, _ := newDesk(t, c.slots...).playList(1, spec, func(uint32, uint64) float64 { return 1 })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the order %v, want %v", name, got, c.want)
		}
	}
}

// overBound returns the median time of some lists on members with two slots each, over their lower bound.
func overBound(t *testing.T, slowness []float64, isProportional, isWeighed bool) float64 {
	var ratios []float64
	for seed := range uint64(21) {
		random := rand.New(rand.NewPCG(seed, 1))
		var sizes []uint64
		var work []float64
		for range 40 {
			size := min(math.Exp(random.NormFloat64()), 15)
			sizes = append(sizes, uint64(1e6*size))
			if !isProportional {
				size = 0.5 + 2*random.Float64()
			}
			work = append(work, size/4)
		}
		d := newDesk(t, 2, 2, 2)
		d.playList(1, &wire.Spec{Name: "equal", Argv: []string{"equal"}, Array: 40}, func(_ uint32, node uint64) float64 { return slowness[node-1] / 4 })
		spec := listOf(sizes...)
		if !isWeighed {
			spec.LineWeights = nil
		}
		_, took := d.playList(1<<10, spec, func(line uint32, node uint64) float64 { return work[line-1] * slowness[node-1] })
		var sum, speed float64
		for _, w := range work {
			sum += w
		}
		for _, s := range slowness {
			speed += 2 / s
		}
		ratios = append(ratios, took/max(sum/speed, slices.Max(work)))
	}
	slices.Sort(ratios)
	return ratios[len(ratios)/2]
}

func TestAListOfUnequalFilesEndsNearItsLowerBound(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the length of whole lists is NOT tested in this run")
	}
	for goal, slowness := range map[float64][]float64{1.05: {1, 1, 1}, 1.15: {1, 2, 4}} {
		if got := overBound(t, slowness, true, true); got > goal {
			t.Errorf("members %v: %.2f times the bound, want at most %.2f", slowness, got, goal)
		}
		// Another order of the same work takes a few percent more or less.
		if got, plain := overBound(t, slowness, false, true), overBound(t, slowness, false, false); got > 1.03*plain {
			t.Errorf("members %v, work unrelated to size: %.2f times the bound, want %.2f as without sizes", slowness, got, plain)
		}
	}
}

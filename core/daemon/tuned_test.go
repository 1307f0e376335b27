package daemon

import (
	"runtime"
	"slices"
	"testing"
)

func TestTheCollectorRunsLessOftenWhileTheNodeIsBusyAndFreesMemoryAfterwards(t *testing.T) {
	var set []int // the first as it starts
	freed := 0
	c := &collector{set: func(percent int) { set = append(set, percent) }, free: func() { freed++ }, live: func() uint64 { return 1 << 20 }}
	c.pace(startPercent)
	cycles := uint64(0)
	for _, s := range []struct {
		looks int
		ran   uint64 // before each
		want  []int  // so far
		freed int    // likewise
	}{
		{9, 1, nil, 0}, // it starts
		{calmLooks - 1, 0, nil, 0},
		{60, 0, []int{usualPercent}, 1},
		{1, 1, []int{usualPercent}, 1},
		{60, 0, []int{usualPercent}, 1},
		{9, 1, []int{usualPercent}, 1},
		{60, 0, []int{usualPercent}, 2},
		{1, 2, []int{usualPercent, busyPercent}, 2},
		{5, 7, []int{usualPercent, busyPercent}, 2},
		{calmLooks - 1, 0, []int{usualPercent, busyPercent}, 2},
		{1, 1, []int{usualPercent, busyPercent}, 2},
		{calmLooks, 0, []int{usualPercent, busyPercent, usualPercent}, 3},
		{60, 0, []int{usualPercent, busyPercent, usualPercent}, 3},
	} {
		for range s.looks {
			cycles += s.ran
			c.look(cycles)
		}
		if !slices.Equal(set[1:], s.want) || freed != s.freed {
			t.Fatalf("after %d looks with %d collections each: %v, freed %d times, want %v and %d", s.looks, s.ran, set[1:], freed, s.want, s.freed)
		}
	}
}

func TestALargeHeapGathersLessGarbage(t *testing.T) {
	var live uint64
	percent := 0
	c := &collector{set: func(p int) { percent = p }, live: func() uint64 { return live }}
	for _, want := range [][2]int{{1, busyPercent}, {5, 200}, {10, 100}, {1000, leastPercent}, {1, busyPercent}} {
		live = uint64(want[0]) << 20
		if c.look(c.cycles + 2); percent != want[1] {
			t.Errorf("a busy heap of %d MiB may grow by %d %%, want %d", want[0], percent, want[1])
		}
	}
}

func TestAHeapOfPlainBytesGathersEvenLess(t *testing.T) {
	for scanned, want := range map[uint64]int{1: plainPercent, 30: 30, 90: leastPercent} {
		c := &collector{set: func(int) {}, live: func() uint64 { return 100 << 20 }, scanned: func() uint64 { return scanned << 20 }}
		if c.pace(busyPercent); c.actual != want {
			t.Errorf("with %d %% to scan it may grow by %d %%, want %d", scanned, c.actual, want)
		}
	}
}

var litter []byte

func TestCollectionsAreCounted(t *testing.T) {
	before := collections()
	for range 1000 {
		litter = make([]byte, 1<<20)
	}
	runtime.KeepAlive(litter)
	if n := collections(); n <= before {
		t.Errorf("%d after %d", n, before)
	}
}

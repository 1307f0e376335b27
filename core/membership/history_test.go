package membership_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hb/core"
)

var histories = flag.Uint64("histories", 1000, "how many histories of faults are played")

// disturb begins a random fault that lasts for d, and describes it.
func (l *lab) disturb(r *rand.Rand, d time.Duration) string {
	x, y := l.nodes[r.IntN(len(l.nodes))], l.nodes[r.IntN(len(l.nodes))]
	touchesX := func(from, to *station) bool { return from == x || to == x }
	joinsXY := func(from, to *station) bool { return from == x && to == y || from == y && to == x }
	faults := []struct {
		name  string
		begin func()
	}{
		{"x is cut off", func() { l.cut = touchesX }},
		{"x hears nothing", func() { l.cut = func(_, to *station) bool { return to == x } }},
		{"nobody hears x", func() { l.cut = func(from, _ *station) bool { return from == x } }},
		{"x is stopped", func() { l.pause(x, d) }},
		{"a firewall rejects x", func() { l.rejects = touchesX }},
		{"a firewall parts x and y", func() { l.rejects = joinsXY }},
		{"the switch is off", func() { l.cut = func(_, _ *station) bool { return true } }},
		{"most packets are lost", func() { l.loss = 0.6 }},
	}
	fault := faults[r.IntN(len(faults))]
	fault.begin()
	l.after(d, func() {
		l.cut = func(_, _ *station) bool { return false }
		l.rejects = nil
		l.loss = 0
	})
	return fmt.Sprintf("%s for %v (x=%d, y=%d)", fault.name, d, x.id, y.id)
}

// playHistory plays up to three faults. A machine crashes during the last or soon after it. The
// result is the time from the later of the crash and the fault's end until all call it dead.
func playHistory(t *testing.T, seed uint64) (took time.Duration, story string) {
	r := rand.New(rand.NewPCG(seed, 1))
	upTo := func(ms int) time.Duration { return time.Duration(r.IntN(ms)) * time.Millisecond }
	l := cluster(t, seed, 3+r.IntN(3))
	var length time.Duration
	for range 1 + r.IntN(3) {
		l.run(length + upTo(5000))
		length = time.Second + upTo(60_000)
		story += l.disturb(r, length) + "; "
	}
	crash := upTo(int(length.Milliseconds()) + 10_000)
	victim := l.nodes[r.IntN(len(l.nodes))]
	l.run(crash)
	l.silent = true
	l.kill(victim)
	l.run(max(0, length-crash))
	story += fmt.Sprintf("%d of %d crashes %v into that; counted from %v", victim.id, len(l.nodes), crash, time.Duration(l.now)-time.Hour)
	took = l.until(5*time.Minute, story, func() bool { return l.agree(core.Dead, victim) })
	return took, story + "\n" + l.views()
}

func TestACrashIsCalledDeadSoonAfterAnyHistory(t *testing.T) {
	const limit = 10 * time.Second
	count := *histories
	if testing.Short() {
		count = 100
	}
	var longest time.Duration
	for seed := range count {
		took, story := playHistory(t, seed)
		longest = max(longest, took)
		if took > limit {
			t.Errorf("seed %d: dead after %v, want at most %v: %s", seed, took, limit, story)
		}
	}
	t.Logf("the longest of %d histories took %v", count, longest)
}

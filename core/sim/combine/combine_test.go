package combine

import (
	"flag"
	"runtime/debug"
	"testing"
)

var (
	firstSeed   = flag.Uint64("from", 1, "the first seed")
	minCommands = flag.Int("commands", 0, "run seeds until so many commands were applied; the default depends on -short")
	trace       = flag.Bool("trace", false, "print each command and its outcome")
)

// maxFindings is after how many failed seeds the test stops.
const maxFindings = 8

func TestAllOptionsCombine(t *testing.T) {
	want := *minCommands
	switch {
	case want > 0:
	case testing.Short():
		want = 30_000
	default:
		want = 100_000
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1600)) // the heap is small, and almost all of it is garbage
	var total tally
	drawn := coverage{}
	findings := 0
	seed := *firstSeed
	for ; total.commands < want && findings < maxFindings; seed++ {
		w := newWorld(seed, drawn)
		if err := w.run(); err != nil {
			findings++
			t.Errorf("seed %d, entry %d: %v\nreplay: go test ./core/sim/combine -v -args -from %[1]d -commands 1 -trace", seed, w.state.Applied(), err)
		}
		total.add(w.tally)
	}
	t.Logf("%d seeds, %d entries, %d commands, of which %d were accepted; %d tasks and elements ended",
		seed-*firstSeed, total.entries, total.commands, total.accepted, total.ended)
	if findings > 0 || want < 30_000 {
		return
	}
	for _, field := range drawn.missing() {
		t.Errorf("no accepted command had %s: draw it in this package", field)
	}
}

// A tally counts what a seed has done.
type tally struct{ entries, commands, accepted, ended int }

func (t *tally) add(more tally) {
	t.entries += more.entries
	t.commands += more.commands
	t.accepted += more.accepted
	t.ended += more.ended
}

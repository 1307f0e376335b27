package sim

import (
	"flag"
	"runtime/debug"
	"testing"
)

var (
	oneSeed = flag.Uint64("seed", 0, "run this seed only")
	tracing = flag.Bool("trace", false, "with -seed: print every event and effect")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // a simulation has a small heap and much garbage
	debug.SetMemoryLimit(2 << 30)
	m.Run()
}

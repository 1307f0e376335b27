package sim

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // a simulation has a small heap and much garbage
	debug.SetMemoryLimit(2 << 30)
	m.Run()
}

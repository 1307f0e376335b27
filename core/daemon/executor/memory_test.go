package executor

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"hb/core"
	"hb/core/wire"
)

func TestAnAttemptThatHangsInTheKernelStopsNoMeasurement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		defer close(release)
		var round, blocked atomic.Uint64
		gauge := newMemoryGauge(func() uint64 { return 5 }, func(f core.Fence) uint64 {
			if f == 1 && round.Load() > 1 {
				blocked.Add(1)
				<-release
			}
			return round.Load()
		})
		var report *wire.MemoryReport
		for range 4 {
			round.Add(1)
			report = gauge.report(&wire.MemoryQuery{Fences: []uint64{1, 2}, EnoughBytes: 100})
		}
		if want := []uint64{1, 4}; !slices.Equal(report.UsedBytes, want) {
			t.Errorf("got the figures of rounds %v, want %v", report.UsedBytes, want)
		}
		if n := blocked.Load(); n != 1 {
			t.Errorf("%d scans hang, want 1", n)
		}
	})
}

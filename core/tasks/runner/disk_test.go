package runner

import (
	"slices"
	"testing"
	"time"
)

// diskReports lets time pass, and returns the room in each report that the runner sends meanwhile.
func (b *bench) diskReports(bytes uint64, d time.Duration) (reports []uint64) {
	end := b.now.Add(d)
	for ev := Event(DiskMeasured{Bytes: bytes}); b.now < end; ev = (Tick{}) {
		for _, f := range b.Step(b.now, ev) {
			if held, ok := f.(Held); ok && held.Disk != nil {
				reports = append(reports, held.Disk.TotalBytes)
			}
		}
		b.now = min(end, max(b.now+1, b.Next()))
	}
	return reports
}

func TestAnIdleRunnerReportsItsDiskWhenTheRoomChanges(t *testing.T) {
	b := newBench(t, 8)
	for _, step := range []struct {
		bytes uint64
		want  []uint64
	}{
		{1000, []uint64{1000}},
		{970, nil},
		{930, []uint64{930}},
		{0, []uint64{0}},
		{500, []uint64{500, 500, 500, 500}}, // the leader must not miss that
		{500, nil},
	} {
		if got := b.diskReports(step.bytes, time.Hour); !slices.Equal(got, step.want) {
			t.Errorf("with %d bytes, it reports %v, want %v", step.bytes, got, step.want)
		}
	}
}

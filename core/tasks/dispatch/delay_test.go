package dispatch

import (
	"testing"
	"time"

	"hb/core/wire"
)

func TestADelayIsBoundedWhateverTheClockSays(t *testing.T) {
	const minute = int64(time.Minute)
	retry := &wire.Task{Spec: &wire.Spec{RetryDelayNanos: 10 * minute}, NotBeforeNanos: 100 * minute, Failures: 1, Attempts: []*wire.Attempt{{}}}
	jitter := &wire.Task{Spec: &wire.Spec{}, SubmittedNanos: 95 * minute, NotBeforeNanos: 100 * minute}
	for _, tt := range []struct {
		task       *wire.Task
		wall, want int64
	}{
		{retry, 90, 10}, {retry, 97, 3}, {retry, 120, 0}, {retry, 1, 10},
		{jitter, 96, 4}, {jitter, 1, 5},
	} {
		if got := backOff(tt.task, tt.wall*minute); got != time.Duration(tt.want*minute) {
			t.Errorf("at minute %d, %v waits %v, want %d minutes", tt.wall, tt.task, got, tt.want)
		}
	}
}

package schedule

import (
	"testing"
	"time"
)

func TestTheLongestPauseIsFoundOnAnyDay(t *testing.T) {
	const day = 24 * time.Hour
	for line, want := range map[string]time.Duration{
		"0 7 * * 1-5": 3 * day, "* * * * 1-6": day + time.Minute, "@daily": day, "@monthly": 31 * day, "@every 90s": 90 * time.Second,
	} {
		for d := range 7 {
			if got := longestPause(line, time.Date(2026, 1, 28+d, 12, 0, 0, 0, time.UTC)); got != want {
				t.Errorf("%s, day %d: got %v, want %v", line, d, got, want)
			}
		}
	}
}

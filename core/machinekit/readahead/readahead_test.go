package readahead

import (
	"testing"
	"time"
)

const ms = time.Millisecond

func TestARequestFollowsTheRate(t *testing.T) {
	for took, want := range map[time.Duration]int{0: 4000, ms: 4000, 500 * ms: 2000, 4 * time.Second: 250} {
		if got := Size(1000, took, time.Second); got != want {
			t.Errorf("after 1000 bytes in %v: %d, want %d", took, got, want)
		}
	}
}

package blobs

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPeersThatStopReadingDelayOnlyTheirGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var slots sendSlots
		stalled := make(chan struct{})
		for range sending {
			go slots.run(WithGroup(t.Context(), "spot"), func() { <-stalled })
		}
		synctest.Wait()
		for group, want := range map[string]time.Duration{"": 0, "gpu": 0, "spot": sendingWait} {
			start := time.Now()
			slots.run(WithGroup(t.Context(), group), func() {})
			if got := time.Since(start); got != want {
				t.Errorf("the group %q has waited %v, want %v", group, got, want)
			}
		}
		close(stalled)
		synctest.Wait()
		if len(slots.groups) != 0 {
			t.Errorf("got the groups %v at the end, want none", slots.groups)
		}
	})
}

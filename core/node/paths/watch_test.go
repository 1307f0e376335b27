package paths

import (
	"testing"
	"time"

	"hb/core"
)

func TestOverloadDefersWatchStreamsForAtMostAMinute(t *testing.T) {
	for _, c := range []struct {
		members    int
		late, want time.Duration
	}{
		{32, time.Second, 0},
		{33, 20 * time.Millisecond, 0},
		{33, 21 * time.Millisecond, time.Minute},
	} {
		var w wards
		now := core.Instant(time.Hour)
		for round := range 2 {
			began := now
			for w.look = now.Add(-c.late); w.deferred(now, c.members) && now.Sub(began) < time.Hour; {
				now = now.Add(time.Second)
				w.look = now.Add(-c.late)
			}
			if got := now.Sub(began); got != c.want {
				t.Errorf("%d members, %v late, round %d: deferred for %v, want %v", c.members, c.late, round, got, c.want)
			}
		}
	}
}

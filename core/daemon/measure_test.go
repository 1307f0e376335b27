package daemon

import (
	"testing"
	"time"

	"hb/core"
)

func TestASampleIsDueWhenTheLoopIsAwakeAndNotTooOften(t *testing.T) {
	p := newPace()
	due := func() bool {
		select {
		case <-p.due:
			return true
		default:
			return false
		}
	}
	at := core.Instant(time.Hour)
	for _, c := range []struct {
		after time.Duration
		want  bool
	}{{0, true}, {time.Millisecond, false}, {samplePeriod - 2*time.Millisecond, false}, {time.Millisecond, true}, {10 * time.Second, true}} {
		at = at.Add(c.after)
		p.step(at)
		if got := due(); got != c.want {
			t.Errorf("%v after the start: due %v", at.Sub(core.Instant(time.Hour)), got)
		}
	}
}

package replog

import (
	"testing"
	"time"

	"hb/core"
)

// engineTicks counts how often the engine's clock moves in so many ticks that are all as late.
func engineTicks(s *lateness, ticks int, late time.Duration) (n int) {
	const tick = 100 * time.Millisecond
	due := core.Instant(time.Hour)
	for range ticks {
		s.note(due.Add(late), due, tick)
		if s.ticks(tick) {
			n++
		}
	}
	return n
}

func TestWhoComesLateToItsTicksHasLongerOnes(t *testing.T) {
	var s lateness
	if n := engineTicks(&s, 100, 10*time.Millisecond); n != 100 {
		t.Errorf("on time, the clock moves %d times in 100 ticks", n)
	}
	if n := engineTicks(&s, 1, time.Hour) + engineTicks(&s, 10, 0); n != 11 {
		t.Errorf("a process that was frozen once has its clock moved %d times in 11 ticks", n)
	}
	engineTicks(&s, 50, 312500*time.Microsecond)
	if n := engineTicks(&s, 100, 312500*time.Microsecond); n < 24 || n > 26 {
		t.Errorf("always three ticks late, the clock moves %d times in 100", n)
	}
	engineTicks(&s, 100, 0)
	if n := engineTicks(&s, 100, 0); n != 100 {
		t.Errorf("on time again, the clock moves %d times in 100", n)
	}
}

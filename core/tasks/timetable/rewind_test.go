package timetable

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
)

func TestNoTimeRunsTwiceHoweverOftenTheClockWasWrong(t *testing.T) {
	const day = 24 * time.Hour
	for _, offsets := range [][]time.Duration{
		{0, -day, 0},
		{0, -day, -2 * day, 0},
		{0, -2 * day, -day, -3 * day, 0},
		{20 * day, 0, -day, -2 * day, 0, 20 * day},
	} {
		c := newClerk(t)
		for i, offset := range offsets {
			c.do(Clock{Offset: time.Duration(start) - time.Hour + offset, Confirmed: true})
			if i == 0 {
				c.set("0 * * * *", ledger.CatchUpOnce)
				c.pass(time.Hour) // the only full hour that any of the clocks sees pass
			}
			c.pass(time.Minute)
		}
		runs := map[int64]int{}
		for _, run := range c.state.Tasks() {
			runs[run.DueNanos]++
		}
		first := start + int64(offsets[0]+time.Hour)
		if runs[first] != 1 {
			t.Errorf("offsets %v: got %d runs for the first hour, want 1", offsets, runs[first])
		}
		if len(runs) != len(c.state.Tasks()) {
			t.Errorf("offsets %v: got %d runs for %d times", offsets, len(c.state.Tasks()), len(runs))
		}
	}
}

func TestAScheduleThatIsReplacedWhileTheClockIsBehindRunsNoTimeTwice(t *testing.T) {
	// The first is too little for a rewind.
	for _, behind := range []time.Duration{30 * time.Second, 24 * time.Hour} {
		c := newClerk(t)
		right := time.Duration(start) - time.Hour
		c.set("0 * * * *", ledger.CatchUpOnce)
		c.pass(time.Hour + time.Second)
		c.do(Clock{Offset: right - behind, Confirmed: true})
		c.set("0,30 * * * *", ledger.CatchUpOnce)
		c.pass(time.Minute)
		c.do(Clock{Offset: right, Confirmed: true})
		c.pass(30 * time.Minute)
		c.want("60 90")
	}
}

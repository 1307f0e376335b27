package timetable

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/consensus/jobstate"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// hourly sets a schedule that is due at each full hour, and is made good within a time.
func (c *clerk) hourly(name, catchUp string, within time.Duration) {
	c.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: &wire.Schedule{
		Name: name, Cron: "@hourly", Overlap: ledger.OverlapAllow, CatchUp: catchUp, WithinNanos: int64(within),
		Spec: &wire.Spec{Name: name, Argv: []string{name}},
	}}}})
}

// away is a time without a leader.
func (c *clerk) away(d time.Duration) {
	c.do(Deposed{})
	c.pass(d)
	c.do(Led{})
}

func TestWhatIsTooLateIsNotMadeGood(t *testing.T) {
	for _, x := range []struct {
		catchUp string
		within  time.Duration
		made    string
		skipped uint64
	}{
		{ledger.CatchUpOnce, 0, "180 240", 2},
		{ledger.CatchUpOnce, 20 * time.Minute, "180 240", 2},
		{ledger.CatchUpOnce, 10 * time.Minute, "240", 3},
		{ledger.CatchUpAll, 0, "60 120 180 240", 0},
		{ledger.CatchUpAll, 80 * time.Minute, "120 180 240", 1},
		{ledger.CatchUpAll, 10 * time.Minute, "240", 3},
	} {
		c := newClerk(t)
		c.hourly("x", x.catchUp, x.within)
		c.away(3*time.Hour + 15*time.Minute)
		c.pass(time.Hour)
		c.want(x.made)
		if sc, _ := c.state.Schedule("x"); sc.Skipped != x.skipped {
			t.Errorf("%s within %v: %d are said to be skipped, not %d", x.catchUp, x.within, sc.Skipped, x.skipped)
		}
	}
}

func TestATimeThatIsTooLateIsReportedOnce(t *testing.T) {
	for catchUp, within := range map[string]time.Duration{ledger.CatchUpOnce: time.Minute, ledger.CatchUpAll: time.Minute, ledger.CatchUpSkip: 0} {
		c := newClerk(t)
		c.hourly("x", catchUp, within)
		c.away(3*time.Hour + 15*time.Minute)
		c.do(Changed{})
		c.pass(3 * time.Hour)
		if len(c.notes) != 1 || !strings.Contains(c.notes[0], "x has missed its run of 2026-03-02T03:00:00Z") {
			t.Errorf("%s: the leader says %q", catchUp, c.notes)
		}
	}
}

func TestManyThatAreLateBeginOneAfterTheOther(t *testing.T) {
	const many = 60
	begun := func() map[string]time.Duration {
		c := newClerk(t)
		for i := range many {
			c.hourly(fmt.Sprintf("job-%d", i), ledger.CatchUpOnce, 0)
		}
		c.away(90 * time.Minute)
		back, times := c.now, map[string]time.Duration{}
		for len(times) < many && c.now < back.Add(time.Hour) {
			for _, sc := range c.state.Schedules() {
				if _, seen := times[sc.Name]; sc.Fired > 0 && !seen {
					times[sc.Name] = c.now.Sub(back)
				}
			}
			c.pass(time.Second)
		}
		return times
	}
	times := begun()
	var order []time.Duration
	for _, at := range times {
		order = append(order, at)
	}
	slices.Sort(order)
	if len(order) != many || order[many-1] > many*spreadEach || order[many/4] < many/8*spreadEach {
		t.Fatalf("%d of %d were made good, at %v", len(order), many, order)
	}
	for name, at := range begun() {
		if times[name] != at {
			t.Errorf("%s begins after %v, then after %v", name, times[name], at)
		}
	}
}

func TestWhatWaitsForOthersIsNotTooLateForThat(t *testing.T) {
	c := newClerk(t)
	for i := range 100 {
		c.hourly(fmt.Sprintf("job-%d", i), ledger.CatchUpOnce, 31*time.Minute)
	}
	c.away(90 * time.Minute)
	c.pass(time.Minute)
	if len(c.made) != 100 {
		t.Fatalf("%d of 100 were made good in time", len(c.made))
	}
}

func TestTheLedgerLearnsOfATimeThatIsTooLate(t *testing.T) {
	for _, x := range []struct {
		catchUp      string
		within, away time.Duration
		missed       bool
	}{
		{ledger.CatchUpOnce, 0, 195 * time.Minute, false},
		{ledger.CatchUpOnce, 20 * time.Minute, 195 * time.Minute, false},
		{ledger.CatchUpOnce, time.Minute, 195 * time.Minute, true},
		{ledger.CatchUpAll, 80 * time.Minute, 195 * time.Minute, true},
		{ledger.CatchUpSkip, 0, 195 * time.Minute, true},
		{ledger.CatchUpSkip, 0, 2*time.Hour + time.Second, true}, // only the last is in time
		{ledger.CatchUpSkip, 0, time.Hour + time.Second, false},
	} {
		c := newClerk(t)
		c.hourly("x", x.catchUp, x.within)
		c.deaf = true // the first proposal is lost
		c.away(x.away)
		c.deaf = false
		c.pass(fireAgain)
		if sc, _ := c.state.Schedule("x"); jobstate.IsFailing(ledger.StateOf(sc)) != x.missed {
			t.Errorf("%+v: failing = %t", x, jobstate.IsFailing(ledger.StateOf(sc)))
		}
	}
}

func TestALeaderEntersItsOwnStartBeforeItFires(t *testing.T) {
	for _, everListed := range []bool{true, false} {
		c := newClerk(t)
		c.set("*/5 * * * *", ledger.CatchUpOnce)
		c.do(Deposed{})
		c.pass(5 * time.Minute)
		listed := false
		c.opt.Listed = func() bool { return listed }
		c.do(Led{})
		c.want("")
		if everListed {
			listed = true
			c.do(Changed{})
		} else {
			c.pass(5 * time.Second)
		}
		c.want("5")
	}
}

package timetable

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestAScheduleThatIsNeverDueBecomesOverdue(t *testing.T) {
	c := newClerk(t)
	c.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: &wire.Schedule{
		Name: "x", Event: "agreed-down", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, OverdueAfterNanos: int64(time.Hour),
		Spec: &wire.Spec{Name: "x", Argv: []string{"x"}},
	}}}})
	want := func(overdue bool, when string) {
		t.Helper()
		if sc, _ := c.state.Schedule("x"); ledger.IsOverdue(sc) != overdue {
			t.Fatalf("%s: overdue is %v", when, ledger.IsOverdue(sc))
		}
	}
	c.pass(time.Hour - time.Second)
	want(false, "before its time")
	c.deaf = true
	c.pass(2 * time.Second)
	want(false, "while the log takes nothing")
	c.deaf = false
	c.pass(fireAgain)
	want(true, "after the second proposal")
	if c.pass(24 * time.Hour); len(c.made) != 1 {
		t.Errorf("the log has said it %d times", len(c.made))
	}
}

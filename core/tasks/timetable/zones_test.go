package timetable

import (
	"testing"
	"time"
	_ "time/tzdata"

	"hb/core/consensus/ledger"
	"hb/core/text/cron"
	"hb/core/wire"
)

func TestAScheduleFollowsNewRulesOfItsZone(t *testing.T) {
	c := newClerk(t)
	c.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: &wire.Schedule{
		Name: "x", Cron: "0 10 * * *", Zone: "Asia/Tokyo", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpSkip,
		Spec: &wire.Spec{Name: "x", Argv: []string{"x"}},
	}}}})
	c.do(ReloadZones{})
	old, err := cron.Parse("0 10 * * *", "Asia/Shanghai", cron.Cronie) // as if the zone had been an hour behind
	if err != nil {
		t.Fatal(err)
	}
	c.lines["x"] = line{order: c.lines["x"].order, cron: old}
	c.do(Changed{})
	c.pass(time.Minute)
	if c.ZonesAreStale(c.now) {
		c.do(ReloadZones{})
	}
	c.pass(3 * time.Hour)
	c.want("60")
}

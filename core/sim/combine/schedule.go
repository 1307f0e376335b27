package combine

import (
	"strings"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/text/cron"
	"hb/core/wire"
)

// ValueKey is the key of the shared value for which some schedules wait.
const ValueKey = "v"

// ScheduleNames returns the few names that schedules have.
func ScheduleNames() []string { return []string{"a", "b", "c", "d", "e"} }

// ScheduleName returns one of ScheduleNames.
func (g *Generator) ScheduleName() string { return OneOf(g, ScheduleNames()...) }

// Schedule draws the definition of a schedule.
func (g *Generator) Schedule() *wire.Schedule {
	sc := &wire.Schedule{
		Name:    g.ScheduleName(),
		Spec:    g.spec(ledger.SmallSpec),
		Overlap: OneOf(g, ledger.OverlapSkip, ledger.OverlapQueue, ledger.OverlapAllow),
		CatchUp: ledger.CatchUpOnce,
	}
	if g.option("group") {
		sc.Group = OneOf(g, "g", "h")
	}
	if sc.Group == "h" { // that of an imported crontab
		sc.Origin = "n1"
	}
	if g.option("overdue-after") {
		sc.OverdueAfterNanos = g.duration(10 * time.Second)
	}
	if g.option("jitter") {
		sc.JitterNanos = min(g.duration(time.Second), int64(ledger.MaxDelay))
	}
	if g.Chance(65) {
		sc.Event = g.event()
		return sc
	}
	sc.Cron, sc.Reading = OneOf(g, "@every 5s", "@every 30s", "* * * * *"), uint32(cron.Cronie)
	if g.slowExtreme() {
		sc.Cron = OneOf(g, "@every 1s", "30 2 29 2 *", "@yearly")
	}
	if !strings.HasPrefix(sc.Cron, "@every") && g.option("tz") {
		sc.Zone = "Pacific/Kiritimati"
	}
	sc.CatchUp = OneOf(g, ledger.CatchUpSkip, ledger.CatchUpOnce)
	if sc.Overlap != ledger.OverlapSkip && g.option("catch-up") {
		sc.CatchUp = ledger.CatchUpAll
	}
	if sc.CatchUp != ledger.CatchUpSkip && g.option("within") {
		sc.WithinNanos = max(int64(time.Minute), g.duration(2*time.Minute))
	}
	return sc
}

// event draws what a schedule waits for. Several schedules often wait for the same.
func (g *Generator) event() string {
	if g.Chance(50) {
		return OneOf(g, "agreed-down", "agreed-down", "agreed-down:restart,left,forgotten", "agreed-up",
			ledger.Drained, ledger.Resumed, ledger.ValueSet+":"+ValueKey, ledger.ValueSet+":"+ValueKey)
	}
	jobs := OneOf(g, ledger.AnyJob, "x", g.ScheduleName(), g.ScheduleName()+","+g.ScheduleName())
	if g.extreme() {
		jobs = strings.Repeat("z,", 600) + jobs
	}
	return OneOf(g, ledger.EndFailed, ledger.EndFailed, ledger.JobFailing, ledger.EndSucceeded, ledger.JobOverdue, ledger.JobRecovered) + ":" + jobs
}

// BulkySchedule returns a schedule with the longest event that fits into a request, or else with the
// densest command. It never runs by itself. Limits that schedules share show only with several of these.
func (g *Generator) BulkySchedule(name string, longEvent bool) *wire.Schedule {
	sc := &wire.Schedule{Name: name, Overlap: ledger.OverlapSkip, CatchUp: ledger.CatchUpOnce}
	sc.Spec = &wire.Spec{Name: name, Argv: []string{g.Commands[0][0]}}
	if longEvent {
		sc.Event = ledger.EndFailed + ":" + strings.Repeat("z,", 125_000) + "z"
		return sc
	}
	sc.Cron, sc.Reading = "30 2 29 2 *", uint32(cron.Cronie)
	sc.Spec.Argv = append(sc.Spec.Argv, make([]string, 8000)...)
	return sc
}

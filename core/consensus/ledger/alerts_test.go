package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestFailingFiresOnceForAnIncident(t *testing.T) {
	b := chained(t)
	b.onEvent("alert", "failing:*")
	b.scheduled(schedule("a", spec("sh")))
	b.scheduled(schedule("b", spec("sh")))
	n := byte(0)
	run := func(name string, code int32, alerts uint64) {
		t.Helper()
		n++
		b.runByHand(name, n, exit(code))
		b.wantCounts("alert", alerts, 0)
	}
	run("a", 1, 1)
	run("a", 1, 1)
	run("b", 1, 2)
	b.reload()
	b.yes(onEvent("alert", "failing:a,b", spec("page")))
	b.yes(setSchedule(schedule("a", spec("edited")), true))
	run("a", 1, 2)
	run("a", 0, 2)
	run("b", 1, 2)
	run("a", 1, 3)

	// A failure during a pause is reported after it. A success during it counts.
	b.yes(pauseSchedule("alert", true))
	run("a", 0, 3)
	run("a", 1, 3)
	b.yes(pauseSchedule("alert", false))
	b.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}})
	run("a", 1, 4)

	// A new schedule with an old name is another job.
	b.yes(dropSchedule("a"))
	b.scheduled(schedule("a", spec("sh")))
	run("a", 1, 5)
}

func TestFailingCoversTasksByName(t *testing.T) {
	b := chained(t)
	b.onEvent("alert", "failing:backup")
	for i, tt := range []struct {
		code   int32
		alerts uint64
	}{{1, 1}, {1, 1}, {0, 1}, {1, 2}} {
		b.runs(b.yes(submit(byte(i+1), spec("backup"))).Task, exit(tt.code))
		b.wantCounts("alert", tt.alerts, 0)
	}
}

func TestRunsByHandAndByScheduleAreOneJobAtLevel10(t *testing.T) {
	for _, name := range []string{"nightly", "backup"} {
		b := bookAt(t, core.FeaturesIncidents)
		b.onEvent("alert", "failing:backup")
		b.scheduled(schedule(name, spec("backup")))
		for i, tt := range []struct {
			scheduled bool
			code      int32
			alerts    uint64
		}{{false, 1, 1}, {true, 0, 1}, {false, 1, 2}, {true, 1, 2}, {false, 0, 2}, {true, 1, 3}} {
			if tt.scheduled {
				b.runByHand(name, byte(i+1), exit(tt.code))
			} else {
				b.runs(b.yes(submit(byte(i+1), spec("backup"))).Task, exit(tt.code))
			}
			b.wantCounts("alert", tt.alerts, 0)
		}
	}
}

func TestFailingNeedsItsFeatureLevel(t *testing.T) {
	bookAt(t, core.FeaturesIncidents-1).no(core.CodeBusy, onEvent("alert", "failing:*", spec("page")))
}

func TestAnIncidentFromBeforeTheUpgradeIsNotReportedAgain(t *testing.T) {
	b := bookAt(t, core.FeaturesIncidents)
	b.onEvent("alert", "failing:*")
	b.scheduled(schedule("job", spec("sh")))
	b.runByHand("job", 1, exit(1))
	b.yes(raise(uint32(core.FeaturesNow)))
	for n, code := range []int32{1, 1, 0} {
		b.runByHand("job", byte(n+2), exit(code))
		b.wantCounts("alert", 1, 0)
	}
	b.runByHand("job", 9, exit(1))
	b.wantCounts("alert", 2, 0)
}

func TestForgettingAMachineClosesItsIncidentsAtLevel14(t *testing.T) {
	b := bookAt(t, 14)
	b.downDatabase()
	b.onEvent("alert", "failing:*")
	job := spec("sh")
	job.All = true
	b.scheduled(schedule("job", job))
	b.yes(fireByHand("job", 1))
	b.runs(b.kid(1, 1), exit(0))
	if sc := b.wantCounts("alert", 1, 0); len(sc.Reports) != 1 {
		t.Fatalf("the reports are %v, want one", sc.Reports)
	}
	b.yes(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: database().Id, Instance: database().Instance}}})
	if sc := b.wantCounts("alert", 1, 0); len(sc.Reports) != 0 {
		t.Errorf("the reports are %v, want none", sc.Reports)
	}
}

func TestTheUpgradeLosesNoAlert(t *testing.T) {
	for alertExit := range int32(2) {
		b := bookAt(t, core.FeaturesIncidents)
		b.onEvent("alert", "failing:job")
		b.onEvent("clear", "recovered:job")
		b.runs(b.yes(submit(1, spec("job"))).Task, exit(1))
		b.yes(raise(uint32(core.FeaturesNow)))
		alert, _ := b.Task(core.TaskID(b.wantCounts("alert", 1, 0).Task))
		b.runs(alert, exit(alertExit))
		if alertExit != 0 {
			b.runs(b.yes(submit(2, spec("job"))).Task, exit(1))
			b.wantCounts("alert", 2, 0)
		}
		b.runs(b.yes(submit(3, spec("job"))).Task, exit(0))
		b.wantCounts("clear", 1, 0)
	}
}

func TestSuccessOnOneMachineIsNoRecoveryOfAnother(t *testing.T) {
	b := chained(t)
	b.yes(up(database()))
	b.downDatabase()
	b.onEvent("alert", "failing:job")
	b.onEvent("clear", "recovered:job")
	everywhere := spec("job")
	everywhere.All = true
	b.yes(submit(1, everywhere))
	b.runs(b.kid(1, 1), exit(1))
	b.runs(b.yes(submit(9, spec("job"))).Task, exit(0))
	b.wantCounts("alert", 1, 0)
	b.wantCounts("clear", 0, 0)
}

package ledger

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// alerted adds the schedule job, and a schedule alert for one kind of its events, which it then causes.
func (b *book) alerted(kind string, alert *wire.Spec) {
	b.Helper()
	b.yes(onEvent("alert", kind+":job", alert))
	job := schedule("job", spec("sh"))
	job.OverdueAfterNanos = 1
	b.scheduled(job)
	b.runByHand("job", 1, exit(1))
	b.yes(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "job", Overdue: true}}})
	if kind == JobRecovered {
		b.runByHand("job", 2, exit(0))
	}
}

// repeats waits until something is due, as the leader does, and reports whether a task was made then.
func (b *book) repeats() bool {
	b.Helper()
	b.reload()
	at, due := b.NextDue()
	b.now = max(b.now, at)
	made := len(b.yes(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}}).Also) > 0
	if made != due {
		b.Fatalf("something was due: %t, but a task was made: %t", due, made)
	}
	return made
}

func TestAnAlertIsRepeatedWithGrowingPauses(t *testing.T) {
	for _, kind := range []string{JobFailing, JobOverdue, JobRecovered} {
		b := chained(t)
		b.onEvent("fallback", "failed:alert")
		page := spec("page")
		page.OnFailure = "hook"
		b.alerted(kind, page)
		first := b.lastOf("alert")
		for _, seconds := range []int64{5, 10, 20, 40, 80, 160, 320, 640, 900, 900} {
			b.runs(b.lastOf("alert"), exit(1))
			if at, _ := b.NextDue(); at-b.now != seconds*1e9 || !b.repeats() {
				t.Fatalf("%s: the pause is %d ns, want %d s", kind, at-b.now, seconds)
			}
		}
		if got := b.lastOf("alert").Spec.Env; !slices.Equal(got, first.Spec.Env) {
			t.Errorf("%s: the last try has %q, want %q", kind, got, first.Spec.Env)
		}
		b.runs(b.lastOf("alert"), exit(0))
		if b.repeats() || b.Open() != 2 {
			t.Errorf("%s: %d tasks are open, want one hook and one fallback", kind, b.Open())
		}
	}
}

func TestWhatStopsTheTriesOfAnAlert(t *testing.T) {
	apply := func(c *wire.Command) func(*book) { return func(b *book) { b.yes(c) } }
	run := func(code int32) func(*book) { return func(b *book) { b.runByHand("job", 9, exit(code)) } }
	for name, c := range map[string]struct {
		kind    string
		then    func(*book)
		repeats bool
	}{
		"success after failing":   {JobFailing, run(0), false},
		"success after overdue":   {JobOverdue, run(0), false},
		"failure after recovered": {JobRecovered, run(1), false},
		"failure after overdue":   {JobOverdue, run(1), true},
		"no limit any more":       {JobOverdue, apply(setSchedule(schedule("job", spec("sh")), true)), false},
		"job removed":             {JobFailing, apply(dropSchedule("job")), false},
		"alert paused":            {JobFailing, apply(pauseSchedule("alert", true)), false},
		"alert for another job":   {JobFailing, apply(onEvent("alert", "failing:other", spec("page"))), false},
		"alert repaired":          {JobFailing, apply(onEvent("alert", "failing:job", spec("mail"))), true},
	} {
		b := chained(t)
		b.alerted(c.kind, spec("page"))
		b.runs(b.lastOf("alert"), exit(1))
		c.then(b)
		if got := b.repeats(); got != c.repeats {
			t.Errorf("%s: it is repeated: %t, want %t", name, got, c.repeats)
		}
	}
}

func TestAnAlertWithOnceWaitsForItsJob(t *testing.T) {
	for _, result := range []*wire.Result{exit(1), {Lost: true}, {Cancelled: true}} {
		b := chained(t)
		page := spec("page")
		page.Once = true
		b.alerted(JobOverdue, page)
		status := b.runs(b.lastOf("alert"), result).Task.Status
		if b.repeats() {
			t.Errorf("%s: the clock has repeated it", status)
		}
		b.runByHand("job", 9, exit(1))
		if got := b.repeats(); got != (status != Unknown) {
			t.Errorf("%s: it is repeated after the job's next run: %t", status, got)
		}
	}
}

func TestAnAlertThatAShutdownInterruptsIsRepeated(t *testing.T) {
	for _, kind := range []string{JobOverdue, JobRecovered} {
		repeatsAfter := func(b *book, byPerson bool) bool {
			page := spec("page")
			page.Once = true
			b.alerted(kind, page)
			alert := b.lastOf("alert")
			if byPerson {
				b.yes(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: alert.Id}}})
			} else {
				b.runs(alert, &wire.Result{Cancelled: true})
			}
			unchanged := exit(1)
			if kind == JobRecovered {
				unchanged = exit(0)
			}
			b.runByHand("job", 9, unchanged)
			return b.repeats()
		}
		beginsAt(t, 14, kind, func(b *book) bool { return repeatsAfter(b, false) })
		if repeatsAfter(chained(t), true) {
			t.Errorf("%s: an alert that a person has cancelled is repeated", kind)
		}
	}
}

func TestAnAlertIsNotRepeatedForAnElementThatAPersonHasCancelled(t *testing.T) {
	repeatsAfter := func(b *book, other *wire.Result) bool {
		b.alerted(JobRecovered, everywhere())
		elements := b.Elements(core.TaskID(b.lastOf("alert").Id))
		b.runs(elements[0], other)
		b.yes(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: elements[1].Id}}})
		b.runByHand("job", 9, exit(0))
		return b.repeats()
	}
	beginsAt(t, 14, "the other element succeeds", func(b *book) bool { return !repeatsAfter(b, exit(0)) })
	if !repeatsAfter(bookAt(t, core.FeaturesNow), exit(1)) {
		t.Error("the alert is not repeated although its other element has failed")
	}
}

func withRetry(program string) *wire.Spec {
	s := spec(program)
	s.Retries = 1
	s.RetryDelayNanos = int64(time.Hour)
	return s
}

func TestTheNewCommandSendsAnAlertWhoseRetryItHasCancelled(t *testing.T) {
	b := chained(t)
	b.alerted(JobFailing, withRetry("page"))
	b.runs(b.lastOf("alert"), exit(1))
	b.yes(onEvent("alert", "failing:job", spec("mail")))
	if !b.repeats() || b.Open() != 1 || b.lastOf("alert").Spec.Name != "mail" {
		t.Errorf("the open tasks are %v, want mail", b.OpenTasks())
	}
}

func TestAlertsThatCannotStartDoNotPileUp(t *testing.T) {
	b := chained(t)
	b.alerted(JobFailing, spec("page"))
	for n := range byte(20) {
		b.later(time.Hour)
		b.runByHand("job", 10+n, exit(int32(n%2)))
	}
	if b.Open() != 1 {
		t.Errorf("%d alerts wait, want 1", b.Open())
	}
}

func TestOnlyTheTrueAlertWaitsForAMachineThatIsDown(t *testing.T) {
	b := chained(t)
	b.yes(upAt(2, "mail", uint32(core.FeaturesNow)))
	b.yes(down(Crash, 2, 1))
	page := spec("page")
	page.On = "mail"
	b.yes(onEvent("clear", "recovered:job", page))
	b.alerted(JobFailing, page)
	for n := range byte(9) {
		b.runByHand("job", 10+n, exit(int32(n%2)))
	}
	if b.Open() != 1 || b.lastOf("clear").Status != Queued {
		t.Errorf("%d alerts wait, want only the last recovery", b.Open())
	}
}

func TestSkippedAlertsFollowEachOther(t *testing.T) {
	b := chained(t)
	alert := onEvent("alert", "failing:*", spec("page"))
	alert.GetSetSchedule().Schedule.Overlap = OverlapSkip
	b.yes(alert)
	for n := range byte(3) {
		b.runByHand(b.scheduled(schedule(fmt.Sprint("job", n), spec("sh"))).Name, n+1, exit(1))
	}
	for range 3 {
		b.runs(b.lastOf("alert"), exit(0))
		b.repeats()
	}
	b.wantCounts("alert", 3, 2)
}

func TestAFullOutboxSaysSo(t *testing.T) {
	b := chained(t)
	b.onEvent("alert", "failing:job")
	for job := range uint64(maxOwed) {
		b.schedules[0].Owed = append(b.schedules[0].Owed, &wire.OwedAlert{Job: job, Machines: []uint64{0}, Cause: &wire.AlertCause{}})
	}
	events := b.runs(b.yes(submit(1, spec("job"))).Task, exit(1)).Events
	if n := len(b.wantCounts("alert", 1, 0).Owed); n != maxOwed || events[len(events)-1].Kind != "schedule-skipped" {
		t.Errorf("it owes %d alerts after %v, want %d and a warning", n, events, maxOwed)
	}
}

// failsOnSecond runs a schedule for all machines, which fails on the second. It then drains that one.
func (b *book) failsOnSecond() {
	b.onEvent("clear", "recovered:job")
	job := everywhere()
	job.SkipDown = true
	b.scheduled(schedule("job", job))
	b.yes(fireByHand("job", 1))
	b.run(1, 1, 1, exit(0))
	b.run(1, 2, 2, exit(1))
	b.yes(drain(2, true, false))
}

// recovers lets a run succeed wherever it starts, and reports whether that has fired recovered:job.
func (b *book) recovers(n byte) bool {
	for i := range b.yes(fireByHand("job", n)).Task.Elements {
		b.run(n, i+1, uint64(i+1), exit(0))
	}
	sc, _ := b.Schedule("clear")
	return sc.Fired > 0
}

func TestAnIncidentOnADrainedMachineOutlastsTheUpgrade(t *testing.T) {
	for _, end := range []*wire.Command{drain(2, false, false), forget(2, 1, true)} {
		b := bookAt(t, 11)
		b.onEvent("alert", "failing:job")
		b.failsOnSecond()
		b.yes(raise(12))
		if b.recovers(20) {
			t.Error("the job has recovered without the machine")
		}
		b.yes(end)
		if !b.recovers(40) {
			t.Errorf("the job has not recovered after %v", end)
		}
	}
}

func TestAMissedRunRepeatsAnAlertThatFailedAtLevel11(t *testing.T) {
	for level, alerts := range map[uint32]uint64{11: 1, 12: 2} {
		b := watched(t, 11, func(sc *wire.Schedule) { sc.Spec = onDatabases("sh") })
		b.onEvent("alert", "failing:backup")
		b.due(time.Hour)
		b.runs(b.lastOf("alert"), exit(1))
		b.yes(raise(level))
		b.due(time.Hour)
		b.due(time.Hour)
		b.wantCounts("alert", alerts, 0)
		b.wantCounts("page", 2, 0) // for the first miss, and the failed alert
	}
}

func TestTheLevelsOfAlerts(t *testing.T) {
	beginsAt(t, 12, "the clock repeats an alert", func(b *book) bool {
		b.alerted(JobFailing, spec("page"))
		b.runs(b.lastOf("alert"), exit(1))
		return b.repeats()
	})
	beginsAt(t, 12, "a false alert is not retried", func(b *book) bool {
		b.alerted(JobFailing, withRetry("page"))
		b.runs(b.lastOf("alert"), exit(1))
		b.runByHand("job", 9, exit(0))
		return b.Open() == 0
	})
	beginsAt(t, 12, "a drain is no recovery", func(b *book) bool {
		b.failsOnSecond()
		return !b.recovers(20)
	})
	beginsAt(t, 12, "a channel does not report its own failure", func(b *book) bool {
		b.alerted(JobOverdue, spec("page"))
		b.yes(onEvent("all", "failing:*", spec("page")))
		b.runs(b.lastOf("alert"), exit(1))
		return b.Open() == 0
	})
	beginsAt(t, 12, "an alert whose failure nobody has reported does not recover", func(b *book) bool {
		b.alerted(JobFailing, spec("page"))
		b.onEvent("clear", "recovered:*")
		b.runs(b.lastOf("alert"), exit(1))
		b.runByHand("alert", 9, exit(0))
		return b.Open() == 0
	})
}

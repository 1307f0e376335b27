package ledger

import (
	"testing"
	"time"

	"hb/core/wire"
)

func TestTheLevelsOfStaleRetries(t *testing.T) {
	replace := setSchedule(schedule("job", withRetry("v2")), true)
	apply := &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Set: []*wire.SetSchedule{replace.GetSetSchedule()}}}}
	for _, change := range []*wire.Command{replace, apply} {
		holdsBetween(t, 12, 12, "a new command cancels a delayed retry", func(b *book) bool {
			b.scheduled(schedule("job", withRetry("v1")))
			b.runByHand("job", 1, exit(1))
			b.yes(change)
			return b.task(1).Status == Cancelled
		})
	}
	for _, change := range []*wire.Command{replace, dropSchedule("job")} {
		beginsAt(t, 12, "an old run starts only once", func(b *book) bool {
			b.scheduled(schedule("job", withRetry("v1")))
			b.yes(fireByHand("job", 1))
			b.yes(change)
			return b.runs(b.task(1), exit(1)).Task.Status == Failed
		})
	}
}

func TestOnlyANewCommandCancelsAndOnlyRetries(t *testing.T) {
	b := chained(t)
	define := func(program, cron string) {
		sc := schedule("job", withRetry(program))
		sc.Cron = cron
		sc.Spec.Array = 2
		b.yes(setSchedule(sc, true))
	}
	want := func(first, second string) {
		t.Helper()
		if b.kid(1, 1).Status != first || b.kid(1, 2).Status != second {
			t.Fatalf("the elements are %s and %s, want %s and %s", b.kid(1, 1).Status, b.kid(1, 2).Status, first, second)
		}
	}
	define("v1", "@hourly")
	b.yes(fireByHand("job", 1))
	b.run(1, 1, 1, exit(1))
	define("v1", "@daily")
	want(Queued, Queued)
	define("v2", "@daily")
	want(Failed, Queued)
	b.run(1, 2, 1, exit(1))
	want(Failed, Failed)
}

func TestARetryThatWaitsForAMachineIsCancelledToo(t *testing.T) {
	replace := setSchedule(schedule("job", withRetry("v2")), true)
	for _, change := range []*wire.Command{replace, dropSchedule("job")} {
		holdsBetween(t, 12, 12, "a retry is cancelled after its delay", func(b *book) bool {
			b.scheduled(schedule("job", withRetry("v1")))
			b.runByHand("job", 1, exit(1))
			b.later(2 * time.Hour)
			b.yes(change)
			return b.task(1).Status == Cancelled
		})
	}
}

func TestARunThatIsNotRetriedReportsItsFailure(t *testing.T) {
	replace := setSchedule(schedule("job", withRetry("v2")), true)
	for _, change := range []*wire.Command{replace, dropSchedule("job")} {
		b := chained(t)
		old := withRetry("v1")
		old.OnFailure = "/bin/page"
		b.scheduled(schedule("job", old))
		b.yes(fireByHand("job", 1))
		b.yes(change)
		b.runs(b.task(1), exit(7))
		b.wantStatus(1, Failed, "exit 7")
		if _, paged := b.Task(FollowUpID(tid(1))); !paged {
			t.Errorf("after %v, the failure started no --on-failure", change)
		}
	}
}

func TestAnOrdinaryUserWhoEndsTheRetriesTaintsTheRun(t *testing.T) {
	for _, admin := range []bool{true, false} {
		b := chained(t)
		job := withRetry("v1")
		job.Admin = true
		b.scheduled(schedule("job", job))
		fire := fireByHand("job", 1)
		fire.Admin = true
		b.yes(fire)
		drop := dropSchedule("job")
		drop.User = "alice@n1"
		drop.Admin = admin
		b.yes(drop)
		failed := b.runs(b.task(1), exit(7)).Task
		if isTainted(failed) == admin {
			t.Errorf("removed by an administrator: %t; the run is tainted: %t", admin, isTainted(failed))
		}
	}
}

func TestRetriesOfARunForWhichATaskWithAUserWaits(t *testing.T) {
	for _, test := range []struct {
		name         string
		remover      signer
		cancelWaiter bool
		status       string
		tainted      bool
	}{
		{"an administrator ends them", byRoot, false, Failed, false},
		{"an ordinary user cannot end them", bySam, false, Queued, true},
		{"the taint outlasts the waiter", bySam, true, Failed, true},
	} {
		b := chained(t)
		job := withRetry("v1")
		job.Admin = true
		b.scheduled(schedule("job", job))
		b.yes(byRoot(fireByHand("job", 1)))
		waiter := ofRoot("deploy", "root")
		waiter.After = idBytes(tid(1))
		b.yes(byRoot(submit(2, waiter)))
		b.yes(test.remover(dropSchedule("job")))
		if test.cancelWaiter {
			b.yes(byRoot(cancelID(tid(2))))
		}
		run := b.runs(b.task(1), exit(7)).Task
		if run.Status != test.status || isTainted(run) != test.tainted {
			t.Errorf("%s: the run is %s, tainted %t; want %s, %t", test.name, run.Status, isTainted(run), test.status, test.tainted)
		}
	}
}

package ledger

import (
	"testing"

	"hb/core/wire"
)

func TestTheLevelsOfStaleRetries(t *testing.T) {
	replace := setSchedule(schedule("job", withRetry("v2")), true)
	apply := &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Set: []*wire.SetSchedule{replace.GetSetSchedule()}}}}
	for _, change := range []*wire.Command{replace, apply} {
		beginsAt(t, 12, "a new command cancels a delayed retry", func(b *book) bool {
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
			return b.runs(b.task(1), exit(1)).Task.Status == Cancelled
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
	want(Cancelled, Queued)
	b.run(1, 2, 1, exit(1))
	want(Cancelled, Cancelled)
}

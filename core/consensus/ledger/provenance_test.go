package ledger

import (
	"fmt"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// A signer is byRoot or bySam.
type signer func(*wire.Command) *wire.Command

func cancelID(id core.TaskID) *wire.Command {
	return &wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: id[:]}}}
}

func idBytes(id core.TaskID) [][]byte { return [][]byte{id[:]} }

// fireNext makes the next run of a cron schedule, and returns it.
func (b *book) fireNext(name string) *wire.Task {
	b.Helper()
	sc, _ := b.Schedule(name)
	return b.yes(fireAt(sc, sc.LastNanos+1)).Task
}

// Each history fires the schedule if root acts in it, and must not if sam does the same.
func TestAnOrdinaryUsersHandKeepsAScheduleWithAUserFromFiring(t *testing.T) {
	resumed := func(b *book, sign signer) {
		b.yes(byRoot(setSchedule(schedule("job", ofRoot("make", "")), false)))
		b.yes(byRoot(pauseSchedule("job", true)))
		b.yes(sign(pauseSchedule("job", false)))
	}
	for name, test := range map[string]struct {
		event   string
		history func(*book, signer)
	}{
		"cancels an element": {"failed:job", func(b *book, sign signer) {
			array := ofRoot("job", "")
			array.Array = 2
			b.yes(byRoot(submit(1, array)))
			b.yes(sign(cancelID(ElementID(tid(1), 1))))
			b.reload()
			b.runs(b.kid(1, 2), exit(0))
		}},
		"cancels the start of a chain": {"succeeded:job", func(b *book, sign signer) {
			middle, last := ofRoot("middle", ""), ofRoot("job", "")
			middle.After, last.AfterEnded = idBytes(tid(1)), idBytes(tid(2))
			b.yes(byRoot(submit(1, ofRoot("first", ""))))
			b.yes(byRoot(submit(2, middle)))
			b.yes(byRoot(submit(3, last)))
			b.yes(sign(cancelID(tid(1))))
			b.runs(b.task(3), exit(0))
		}},
		"resumes a schedule": {"succeeded:job", func(b *book, sign signer) {
			resumed(b, sign)
			b.runs(b.fireNext("job"), exit(0))
		}},
		"resumes it once more": {"succeeded:job", func(b *book, sign signer) {
			resumed(b, bySam)
			b.yes(sign(pauseSchedule("job", false)))
			b.runs(b.fireNext("job"), exit(0))
		}},
		"replaces it by the same": {"succeeded:job", func(b *book, sign signer) {
			resumed(b, bySam)
			b.yes(sign(setSchedule(schedule("job", ofRoot("make", "")), true)))
			b.runs(b.fireNext("job"), exit(0))
		}},
		"resumes a schedule that misses a run": {"failed:job", func(b *book, sign signer) {
			resumed(b, sign)
			sc, _ := b.Schedule("job")
			missed := fireAt(sc, sc.LastNanos+1)
			missed.GetFire().Missed = true
			b.yes(missed)
		}},
		"resumes a schedule for an event": {"succeeded:job", func(b *book, sign signer) {
			b.yes(byRoot(onEvent("job", "agreed-up", ofRoot("make", ""))))
			b.yes(byRoot(pauseSchedule("job", true)))
			b.yes(sign(pauseSchedule("job", false)))
			b.yes(up(database()))
			b.runs(b.lastOf("job"), exit(0))
		}},
		"starts the failure before a recovery": {"recovered:job", func(b *book, sign signer) {
			resumed(b, byRoot)
			b.runs(b.yes(sign(fireByHand("job", 1))).Task, exit(1))
			b.runs(b.fireNext("job"), exit(0))
		}},
		"sets what sam has set": {"set:v", func(b *book, sign signer) {
			b.yes(bySam(valued(set("v", "1"))))
			b.yes(sign(valued(set("v", "1"))))
			b.yes(sign(valued(set("v", "1"))))
		}},
	} {
		for want, sign := range []signer{bySam, byRoot} {
			t.Run(sign(&wire.Command{}).User+" "+name, func(t *testing.T) {
				b := chained(t)
				b.yes(byRoot(onEvent("deploy", test.event, ofRoot("deploy", "root"))))
				test.history(b, sign)
				if sc, _ := b.Schedule("deploy"); sc.Fired != uint64(want) {
					t.Errorf("the schedule has fired %d times, want %d", sc.Fired, want)
				}
			})
		}
	}
}

func TestOnlyAdministratorsCancelWhatATaskWithAUserWaitsFor(t *testing.T) {
	b := chained(t)
	array, middle, closed := ofRoot("first", ""), ofRoot("middle", ""), ofRoot("last", "root")
	array.Array = 2
	middle.After, closed.AfterEnded = idBytes(ElementID(tid(1), 2)), idBytes(tid(2))
	for n, spec := range []*wire.Spec{array, middle, closed} {
		b.yes(byRoot(submit(byte(n+1), spec)))
	}
	for _, id := range []core.TaskID{tid(1), ElementID(tid(1), 1), ElementID(tid(1), 2), tid(2)} {
		b.no(core.CodeDenied, bySam(cancelID(id)))
	}
	b.yes(byRoot(cancelID(tid(1))))
}

func TestAnOrdinaryUserCannotHoldTheKeyOfAScheduleWithAUser(t *testing.T) {
	b := chained(t)
	b.yes(byRoot(setSchedule(schedule("closed", ofRoot("x", "root")), false)))
	b.yes(byRoot(setSchedule(schedule("open", ofRoot("x", "")), false)))
	exclusive, counted, allowed := spec("x"), spec("x"), spec("x")
	exclusive.Exclusive, allowed.Exclusive = "schedule/closed", "schedule/open"
	counted.AtMost = []*wire.Amount{amount("schedule/closed", 1)}
	b.no(core.CodeDenied, bySam(submit(1, exclusive)))
	b.no(core.CodeDenied, bySam(submit(1, counted)))
	b.no(core.CodeDenied, bySam(setSchedule(schedule("sams", exclusive), false)))
	b.yes(bySam(submit(1, allowed)))
}

func TestARunByHandStartsOnlyTheDefinitionThatWasChecked(t *testing.T) {
	b := chained(t)
	fire := bySam(fireByHand("job", 1))
	fire.GetFire().Order = b.scheduled(schedule("job", ofRoot("harmless", ""))).Order
	b.yes(byRoot(setSchedule(schedule("job", ofRoot("restricted", "")), true)))
	b.no(core.CodeBusy, fire)
}

func TestOtherUsersSchedulesDoNotCrowdOutAnAlert(t *testing.T) {
	b := chained(t)
	var crowd []*wire.Command
	for n := range maxMade {
		crowd = append(crowd, bySam(onEvent(fmt.Sprint("a", n), "failed:job", spec("x"))))
	}
	b.do(crowd...)
	b.yes(byRoot(onEvent("page", "failed:job", ofRoot("page", ""))))
	b.runs(b.yes(byRoot(submit(1, ofRoot("job", "")))).Task, exit(1))
	b.wantCounts("page", 1, 0)
}

func TestAnOlderScheduleLosesTheKeyOfANewOneWithUser(t *testing.T) {
	b := chained(t)
	squatter := spec("x")
	squatter.By, squatter.Exclusive = "sam", "schedule/closed"
	b.yes(bySam(setSchedule(schedule("sams", squatter), false)))
	b.yes(byRoot(setSchedule(schedule("closed", ofRoot("x", "root")), false)))
	b.no(core.CodeNo, bySam(fireByHand("sams", 1)))
}
